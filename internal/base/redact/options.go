package redact

import (
	"os"
	"regexp"
	"strings"
)

// secretOptionName and secretOptionValue find the secrets of a plugin that does not declare them: by
// the option's name, and by the characters around a password in a URL, a DSN or a JSON object. They
// match more than secretName and [Passwords], because the user can supply a hidden option again.
var (
	secretOptionName  = regexp.MustCompile(`(?i)pass|pwd|secret|token|key|cred|auth`)
	secretOptionValue = regexp.MustCompile(`[@=?{]`)
)

// IsSecretOption reports whether a printed command must omit the value of -config name=value.
// isPublic is set if the plugin declares the option, and not as a secret.
func IsSecretOption(name, value string, isPublic bool) bool {
	if file, ok := strings.CutPrefix(value, "@"); ok && !strings.HasPrefix(file, "@") {
		_, err := os.Stat(file)
		return err != nil // without such a file, the value may be a password that begins with "@"
	}

	return !isPublic || secretOptionName.MatchString(name) || secretOptionValue.MatchString(value)
}
