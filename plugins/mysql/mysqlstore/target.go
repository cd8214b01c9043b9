package mysqlstore

import (
	"crypto/tls"
	"crypto/x509"
	"net/url"
	"regexp"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

var form = backend.Form{
	Text:  "mysql://[user[:password]@]host[:port]/database",
	Ports: map[string]string{"mysql": "3306", "mysqls": "3306", "mariadb": "3306"},
	Path:  true,
}

// driverForm matches the part of a driver DSN that distinguishes it from a URL: the database is
// preceded by protocol(address), (address) or nothing.
var driverForm = regexp.MustCompile(`^(.*@)?([a-z0-9]*\([^)]*\))?/`)

// scheme matches the start of a URL. tcpHost matches the driver's tcp(host) inside a URL, a form
// that schema migration tools use.
var (
	scheme  = regexp.MustCompile(`^(jdbc:)?[A-Za-z][A-Za-z0-9+.-]*://`)
	tcpHost = regexp.MustCompile(`(@|://)tcp\(([^)@]*)\)/`)
)

// credentialParam matches the URL parameters in which other clients take credentials. The driver
// would send them in a SET statement, which changes the user's password or leaks it in an error.
var credentialParam = regexp.MustCompile(`(?i)^(user|username|password)$`)

// servers returns a driver configuration for each host in the url. It uses the current values of
// the options, because secrets and certificates change while a service runs.
func servers(cfg storekit.Config) ([]*mysql.Config, error) {
	text, parameters, verifyCA := cutParameters(strings.TrimSpace(cfg.Current("url")))
	if strings.Contains("&"+parameters, "&strict=") { // the driver panics on it
		return nil, backend.Invalid("url has strict after ?, which the Go driver no longer supports; remove it")
	}

	all, secure, err := parseHosts(text, parameters)
	if err != nil {
		return nil, err
	}

	for _, c := range all {
		if c.DBName == "" {
			return nil, backend.Invalid("url names no database; it must be %s", form.Text)
		}
		for name := range c.Params { // the driver sets unknown parameters as session variables
			if credentialParam.MatchString(name) {
				return nil, backend.Invalid("url has %s after ?; "+
					"put user and password before the host, or use the options username and password: %s",
					strings.ToLower(name), form.Text)
			}
		}

		tlsConfig, err := backend.TLS(cfg, secure)
		if err != nil {
			return nil, err
		}
		login := &url.URL{User: url.UserPassword(c.User, c.Passwd)}
		c.User, c.Passwd, err = backend.Login(cfg, login, "username", "password")
		if err != nil {
			return nil, err
		}

		if tlsConfig != nil {
			c.TLS = tlsConfig
			c.AllowFallbackToPlaintext = false
			// Without caFile the name is still checked, because anyone can get a certificate
			// from one of the system's authorities.
			if verifyCA && tlsConfig.RootCAs != nil && !tlsConfig.InsecureSkipVerify {
				verifyChainOnly(tlsConfig)
			}
		}
	}
	return all, nil
}

// parseHosts parses a DSN of the driver or a URL, as split by cutParameters. It returns one
// configuration for each host, and whether the URL's scheme requires TLS.
func parseHosts(text, parameters string) (all []*mysql.Config, secure bool, err error) {
	isDSN := !scheme.MatchString(text) && driverForm.MatchString(text)
	if isDSN {
		c, err := mysql.ParseDSN(strings.TrimSuffix(text+"?"+parameters, "?"))
		if err != nil {
			return nil, false, backend.Invalid("url cannot be parsed; it must be %s, or a DSN of the Go driver, "+
				"user:password@tcp(host:3306)/database?name=value, with values URL-encoded", form.Text)
		}
		return []*mysql.Config{c}, false, nil
	}

	urls, err := form.ParseURL(tcpHost.ReplaceAllString(text, "$1$2/"))
	if err != nil {
		return nil, false, err
	}

	for _, u := range urls {
		c, err := mysql.ParseDSN("tcp(" + u.Host + ")/?" + parameters)
		if err != nil {
			return nil, false, backend.Invalid("the part of url after ? cannot be parsed; " +
				"it may contain parameters of the Go driver, such as tls=true, or ssl-mode")
		}
		c.DBName = strings.Trim(u.Path, "/")
		c.User = u.User.Username()
		c.Passwd, _ = u.User.Password()
		secure = secure || u.Scheme == "mysqls"
		all = append(all, c)
	}
	return all, secure, nil
}

// verifyChainOnly makes t accept a certificate for any host name, if t.RootCAs signed it.
func verifyChainOnly(t *tls.Config) {
	t.InsecureSkipVerify = true // replaced by VerifyConnection
	t.VerifyConnection = func(state tls.ConnectionState) error {
		options := x509.VerifyOptions{Roots: t.RootCAs, Intermediates: x509.NewCertPool()}
		for _, cert := range state.PeerCertificates[1:] {
			options.Intermediates.AddCert(cert)
		}

		if _, err := state.PeerCertificates[0].Verify(options); err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
		}
		return nil
	}
}

// tlsModes maps the values of MySQL's ssl-mode to those of the driver's tls parameter.
var tlsModes = map[string]string{
	"disabled":        "false",
	"preferred":       "preferred",
	"required":        "skip-verify",
	"verify_ca":       "true",
	"verify_identity": "true",
}

// cutParameters splits the url at the first ? after the host, and translates ssl-mode into the
// driver's tls parameter. The result verifyCA is true for ssl-mode=VERIFY_CA, for which the driver
// has no equivalent.
func cutParameters(text string) (server, parameters string, verifyCA bool) {
	begin := strings.LastIndexByte(text, '@') + 1
	host, parameters, _ := strings.Cut(text[begin:], "?")

	var all []string
	for p := range strings.SplitSeq(parameters, "&") {
		name, value, _ := strings.Cut(p, "=")
		switch strings.ToLower(name) {
		case "ssl-mode", "sslmode", "ssl_mode":
			value = strings.ReplaceAll(strings.ToLower(value), "-", "_")
			if mode, known := tlsModes[value]; known {
				p = "tls=" + mode
				verifyCA = value == "verify_ca"
			}
		}
		all = append(all, p)
	}
	return text[:begin] + host, strings.Join(all, "&"), verifyCA
}
