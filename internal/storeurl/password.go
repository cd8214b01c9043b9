package storeurl

import (
	"errors"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// A driver splits a password that lacks its escapes. It reads postgres://app:12/xyz@db/jobs as the
// host app, the port 12 and the database "xyz@db/jobs", and quotes them in its errors. Such a URL
// cannot be refused, because a database may have that name, so the pieces are hidden instead.

// EscapeAdvice follows the error of a store whose URL has [SplitPasswords].
const EscapeAdvice = "the url has an @ after its host, so a part of the password may have been read as the address: " +
	"in a password, write / ? # @ , % as %2F %3F %23 %40 %2C %25, or use the option password"

var (
	// urlStart matches the scheme of each URL in a list.
	urlStart = regexp.MustCompile(`(?:^|[,\n])\s*[A-Za-z][A-Za-z0-9+.-]*://`)
	// query matches a URL's parameters, in which an @ is common, as in ?user=app@example.com. A
	// password that itself contains text like "?name=" is therefore not recognized.
	query = regexp.MustCompile(`\?(?:\w+=[^&@]*&)*[a-z]{3}[\w.-]*=.*`)
	// longestPassword captures the text between the user and the last @.
	longestPassword = regexp.MustCompile(`^[^:/]*:(.*)@`)
	// earlyEnd matches a password in which a driver finds the end of a host.
	earlyEnd = regexp.MustCompile(`/|@.*[?#]`)
	// hostInPassword matches user:password@ if NATS, which splits at every comma, finds a host in the
	// password. It does not match a list in which each server has a token or user:password, and so it
	// misses a secret that has the form of such a list.
	hostInPassword = regexp.MustCompile(`^[^:@]*:(?:\d*,|.*@).*,[^:]*$`)

	percentEscape = regexp.MustCompile(`%[[:xdigit:]]{2}`)
)

// SplitPasswords returns the possible passwords that a driver would split in text, which is a URL
// or a list of URLs. It returns none if the passwords and the paths are escaped.
func SplitPasswords(text string) []string {
	var passwords []string
	for i, rest := range urlStart.Split(text, -1) {
		hasScheme := i > 0
		m := longestPassword.FindStringSubmatch(query.ReplaceAllString(rest, ""))
		if !hasScheme || m == nil {
			continue
		}

		login, password := m[0], m[1]
		if earlyEnd.MatchString(password) || hostInPassword.MatchString(login) {
			passwords = append(passwords, password)
		}
	}
	return passwords
}

// HideInError returns err without the pieces of the split passwords in storeURL, and with
// [EscapeAdvice]. It is for errors that do not pass through the plugin host, which does the same.
func HideInError(err error, storeURL string) error {
	passwords := SplitPasswords(storeURL)
	if err == nil || len(passwords) == 0 {
		return err
	}

	message := err.Error()
	for _, password := range passwords {
		message = HidePieces(message, password)
	}
	return &hiddenError{message: message + "; " + EscapeAdvice, cause: err}
}

// hiddenError matches the class of its cause, but does not unwrap to the cause's text.
type hiddenError struct {
	message string
	cause   error
}

func (e *hiddenError) Error() string        { return e.message }
func (e *hiddenError) Is(target error) bool { return errors.Is(e.cause, target) }

// HidePieces replaces the pieces of a split password in message with "[secret]".
func HidePieces(message, password string) string {
	decoded := percentEscape.ReplaceAllStringFunc(password, func(escape string) string {
		plain, _ := url.PathUnescape(escape) // the pattern matches only valid escapes
		return plain
	})
	quoted := strconv.Quote(decoded)
	quoted = quoted[1 : len(quoted)-1]

	var hidden strings.Builder
	for message != "" {
		n := max(pieceLength(message, password), pieceLength(message, decoded), pieceLength(message, quoted))
		if n > 0 {
			hidden.WriteString("[secret]")
			message = message[n:]
		} else {
			hidden.WriteByte(message[0])
			message = message[1:]
		}
	}
	return hidden.String()
}

// pieceLength returns the length of the longest piece of password with which message begins, or 0.
// A piece lies between delimiters, unless a server has truncated it.
func pieceLength(message, password string) int {
	const (
		minWhole     = 4 // shorter pieces also occur in ordinary words
		minTruncated = 12
	)
	isDelimiter := func(i int) bool {
		return i < 0 || i == len(password) || strings.IndexByte("/?#@:,&=[] ", password[i]) >= 0
	}

	longest := 0
	for start := range len(password) {
		if !isDelimiter(start - 1) {
			continue
		}

		piece := password[start:]
		for n := 1; n <= min(len(piece), len(message)) && piece[n-1] == message[n-1]; n++ {
			isWhole := n >= minWhole && isDelimiter(start+n)
			if isWhole || n >= minTruncated {
				longest = max(longest, n)
			}
		}
	}
	return longest
}
