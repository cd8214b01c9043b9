package redact

import (
	"regexp"
	"slices"
	"strings"
)

// findTokens returns the positions of the parts of URLs that often hold a token. Unlike a password,
// such a part may be harmless, so it is hidden only in its URL and not elsewhere in the text.
func findTokens(text string) []span {
	return slices.Concat(findLogins(text), findInHTTPErrors(text))
}

var (
	// tokenSchemes are the schemes in which a login without a password is usually a token. In other
	// schemes it is a user, as in ssh://git@host.
	tokenSchemes = []string{"http", "https", "nats"}
	// soleLogin matches the text after "://" if it begins with a login that has no password.
	soleLogin = regexp.MustCompile(`^([^\s/?#:@",\\]+):?@`)
)

// findLogins finds the token in https://token@host.
func findLogins(text string) []span {
	var found []span
	for _, separator := range findAll(text, "://") {
		if !endsWithAny(text[:separator.start], tokenSchemes) {
			continue
		}
		if m := soleLogin.FindStringSubmatch(text[separator.end:]); m != nil {
			found = append(found, span{separator.end, separator.end + len(m[1])})
		}
	}
	return found
}

var (
	// httpOperations are the words with which package http begins an error that quotes a URL.
	httpOperations = []string{"Get", "Head", "Post", "Put", "Patch", "Delete", "Options", "parse"}
	// quotedURL matches the text after the operation. The URL is in the first group, or in the second
	// if the error was quoted once more, as in a line of JSON.
	quotedURL = regexp.MustCompile(`^(?:"((?:[^"\\\n]|\\.)*)"|\\"([^"\n]*)\\"):`)
	// urlParts matches any text. The groups are the scheme, the login, and all that follows the host.
	urlParts = regexp.MustCompile(`^(?:([^/?#]*)://)?(?:([^/?#]*)@)?[^/?#]*[/?#]?(.*)`)
)

// findInHTTPErrors finds all but the scheme and the host in an error such as
// Post "https://host/path?query": EOF. The path of a webhook is its token, and such an error is about
// reaching the host. A text that reports a response has another form, and keeps its path.
func findInHTTPErrors(text string) []span {
	var found []span
	for _, opening := range slices.Concat(findAll(text, ` "`), findAll(text, ` \"`)) {
		isOperation := func(word string) bool { return strings.HasSuffix(text[:opening.start], word) }
		if !slices.ContainsFunc(httpOperations, isOperation) {
			continue
		}

		quote := opening.start + len(" ")
		m := quotedURL.FindStringSubmatchIndex(text[quote:])
		if m == nil {
			continue
		}
		address := text[opening.end : quote+max(m[3], m[5])]
		cause := text[quote+m[1]:]

		parts := urlParts.FindStringSubmatchIndex(address)
		isHTTP := parts[2] >= 0 && endsWithAny(address[:parts[3]], []string{"http", "https"})
		if !isHTTP && !strings.HasPrefix(cause, " unsupported protocol scheme") {
			continue
		}

		if parts[4] >= 0 {
			found = append(found, span{opening.end + parts[4], opening.end + parts[5]})
		}
		found = append(found, span{opening.end + parts[6], opening.end + parts[7]})
	}
	return found
}
