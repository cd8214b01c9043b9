// Package secretoption finds the plugin options that a printed command must omit. It is not part of
// package redact, because it reads the file system and the scheduler's pure state machine imports redact.
package secretoption

import (
	"os"
	"regexp"
	"strings"
)

// secretName and secretValue find the secrets of a plugin that does not declare them: by
// the option's name, and by the characters around a password in a URL, a DSN or a JSON object. They
// match more than package redact does, because the user can supply a hidden option again.
var (
	secretName  = regexp.MustCompile(`(?i)pass|pwd|secret|token|key|cred|auth`)
	secretValue = regexp.MustCompile(`[@=?{]`)
)

// IsSecret reports whether a printed command must omit the value of -config name=value.
// isPublic is set if the plugin declares the option, and not as a secret.
func IsSecret(name, value string, isPublic bool) bool {
	if file, ok := strings.CutPrefix(value, "@"); ok && !strings.HasPrefix(file, "@") {
		_, err := os.Stat(file)
		return err != nil // without such a file, the value may be a password that begins with "@"
	}

	return !isPublic || secretName.MatchString(name) || secretValue.MatchString(value)
}
