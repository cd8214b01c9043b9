package storeurl

import (
	"errors"
	"regexp"
	"strings"
)

// A driver splits a password that lacks its escapes. It reads postgres://app:12/xyz@db/jobs as the
// host app, the port 12 and the database "xyz@db/jobs". It would send those pieces to that host, and
// quote them in its errors, so such a URL is refused.

// ErrSplitPassword is the error of [CheckPasswords].
var ErrSplitPassword = errors.New("the URL has an @ after its host, so a part of a password could go to another host; " +
	"in a password or a path, write / ? # @ , % as %2F %3F %23 %40 %2C %25, or use the option password; " +
	"in a list, begin each server with its scheme")

var (
	// urlStart matches the start of each URL in a list. The group is the scheme.
	urlStart = regexp.MustCompile(`(?:^|[,\n])\s*([A-Za-z][A-Za-z0-9+.-]*)://`)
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
)

// CheckPasswords returns [ErrSplitPassword] if a driver would split a password in text, which is a URL
// or a list of URLs. scheme is that of a first URL that names none. If scheme is empty, such a text
// counts as something else than a URL, such as a connection string.
func CheckPasswords(text, scheme string) error {
	starts := urlStart.FindAllStringSubmatch(text, -1)
	for i, rest := range urlStart.Split(text, -1) {
		if i > 0 {
			scheme = strings.ToLower(starts[i-1][1])
		} else if scheme == "" || strings.Contains(rest, "://") {
			continue
		}

		m := longestPassword.FindStringSubmatch(query.ReplaceAllString(rest, ""))
		if m == nil {
			continue
		}

		login, password := m[0], m[1]
		splitsAtComma := schemePlugins[scheme] == "nats" && hostInPassword.MatchString(login)
		if splitsAtComma || earlyEnd.MatchString(password) {
			return ErrSplitPassword
		}
	}
	return nil
}
