package storeurl

import "regexp"

var (
	// keywordPairs matches libpq's key=value pairs, whose values may be quoted.
	keywordPairs = regexp.MustCompile(`^(?:[\w.]+\s*=\s*(?:'(?:[^'\\]|\\.)*'|(?:[^\s\\]|\\.)*)(?:\s+|$))+$`)
	// libpqKey matches a key with which libpq selects a server or a database.
	libpqKey = regexp.MustCompile(`(?:^|\s)(?:host|hostaddr|port|service|dbname|database|user)\s*=`)
	// adoPassword matches the password of an ADO.NET or ODBC string. libpq would read it as part of
	// the preceding value, and send it to a name server as part of the host's name.
	adoPassword = regexp.MustCompile(`(?i)[;,&]\s*(?:password|pwd)\s*=`)
	// mysqlDSN matches the MySQL driver's [user[:password]@][protocol(address)]/database. It
	// requires one of the optional parts, because /database alone is more likely a file's path.
	mysqlDSN = regexp.MustCompile(`^(?:.*@(?:[a-z0-9]*\([^)]*\))?|[a-z0-9]+\([^)]*\))/`)
)

// dsnPlugin returns the bundled plugin that understands text, which has no scheme, or "" if there
// is none.
func dsnPlugin(text string) string {
	switch {
	case keywordPairs.MatchString(text) && libpqKey.MatchString(text) && !adoPassword.MatchString(text):
		return "postgres"
	case mysqlDSN.MatchString(text):
		return "mysql"
	}
	return ""
}
