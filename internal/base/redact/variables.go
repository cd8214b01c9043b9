package redact

import (
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	// minValueBytes is the length of the shortest value that is hidden wherever it appears.
	minValueBytes = 6
	// maxPasswordBytes is the assumed maximum length of a password that no variable holds.
	maxPasswordBytes = 4 << 10
)

var (
	// secretName matches the name of a variable that holds a secret, unless harmlessName matches too.
	secretName   = regexp.MustCompile(`(?i)(?:pass(?:word|wd|phrase)?|_pwd|token|secret|credential|(?:^|_|api)key)s?\d*(?:_|$)`)
	harmlessName = regexp.MustCompile(`(?i)_(?:file|path|dir|url|id|name|prefix)$|(?:ask|by)pass|^ANARCHON_TOKEN$`)
	// path matches the value of a variable such as SSH_KEY that only names a file.
	path = regexp.MustCompile(`^(?:/[a-z0-9._-]+){2,}$`)
	word = regexp.MustCompile(`^(?:[A-Za-z][a-z]{0,11}|[A-Z]{1,12})$`)
)

// IsSecretName reports whether a variable with this name, such as DB_PASSWORD, is assumed to hold a secret.
func IsSecretName(name string) bool {
	return secretName.MatchString(name) && !harmlessName.MatchString(name)
}

// IsWord reports whether a text may contain secret for another reason, as it may contain postgres or
// guest. A mask in such a place would reveal the secret, as in /var/run/[secret]ql.
func IsWord(secret string) bool { return word.MatchString(secret) }

// Encodings returns secret, and secret as it appears in JSON, a Go string, a query and a shell's trace.
func Encodings(secret string) []string {
	inJSON, _ := json.Marshal(secret) // a string never fails
	inGo := strconv.Quote(secret)
	return []string{
		secret,
		string(inJSON[1 : len(inJSON)-1]),
		inGo[1 : len(inGo)-1],
		url.QueryEscape(secret),
		strings.ReplaceAll(secret, `'`, `'\''`),
	}
}

// Output is like [Passwords] for the output of a command, and also hides the secrets in env, which has
// the command's variables as NAME=value. If lacksStart is set, text may begin inside a secret, so
// Output also drops as much of the first line as a secret can fill.
func Output(text string, env []string, lacksStart bool) string {
	spans := findCredentials(text)
	longest := maxPasswordBytes
	for _, entry := range env {
		name, value, _ := strings.Cut(entry, "=")
		for _, secret := range secretsOf(name, value) {
			spans = append(spans, findSecret(text, name, secret)...)
			longest = max(longest, len(url.QueryEscape(secret)))
		}
	}
	if !lacksStart || text == "" {
		return mask(text, spans)
	}

	firstLine, _, _ := strings.Cut(text, "\n")
	unsafe := span{0, max(1, min(len(firstLine), longest))}
	rest := strings.TrimPrefix(mask(text, append(spans, unsafe)), Mask)
	return "…" + strings.ToValidUTF8(rest, "")
}

// secretsOf returns the secrets in a variable: the passwords in its value and, if the name suggests a
// secret, each line of the value, because a program may print a key with other line breaks.
func secretsOf(name, value string) []string {
	var secrets []string
	for _, s := range findPasswords(value) {
		password := value[s.start:s.end]
		decoded, _ := url.PathUnescape(password) // empty if password is not escaped properly
		secrets = append(secrets, password, decoded)
	}

	if IsSecretName(name) && !path.MatchString(value) {
		for line := range strings.Lines(value) {
			secrets = append(secrets, strings.TrimSpace(line))
		}
	}
	return slices.DeleteFunc(secrets, func(s string) bool { return s == "" })
}

// findSecret returns the positions in text of a secret of the variable name. A secret that ordinary
// text may contain counts only after "name=".
func findSecret(text, name, secret string) []span {
	var found []span
	if len(secret) < minValueBytes || IsWord(secret) {
		for _, s := range findAll(text, name+"="+secret) {
			found = append(found, span{s.end - len(secret), s.end})
		}
		return found
	}

	for _, encoded := range slices.Compact(Encodings(secret)) {
		found = append(found, findAll(text, encoded)...)
	}
	return found
}
