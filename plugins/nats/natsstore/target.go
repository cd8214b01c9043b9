package natsstore

import (
	"crypto/x509"
	"net/url"
	"slices"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
	"github.com/anarchon-go/anarchon/internal/stores/storeurl"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// target holds the servers to connect to, and the credentials and TLS settings.
type target struct {
	servers  string // comma-separated URLs, as the client library expects them
	count    int
	options  []nats.Option
	roots    *x509.CertPool // the certificates of caFile; nil if it is not set
	secure   bool           // an option other than the url's scheme enables TLS
	insecure bool           // certificates are not verified
	tlsFirst bool           // the TLS handshake precedes the greeting of the server

	isWebSocket bool // the servers have the scheme ws or wss
}

// readTarget reads the connection options. It is called for each new connection, because the
// credentials may have been rotated.
func readTarget(cfg storekit.Config) (target, error) {
	var t target
	urls, err := parseServers(cfg.Current("url"))
	if err != nil {
		return t, err
	}

	t.count = len(urls)
	var authMethods []string // the configured authentication methods
	servers := make([]string, 0, len(urls))
	for _, u := range urls {
		servers = append(servers, strings.ReplaceAll(u.String(), ",", "%2C")) // the client splits at every comma
		if u.User != nil {
			authMethods = []string{"a user in url"}
		}

		if isWebSocket(u) != isWebSocket(urls[0]) {
			return t, backend.Invalid("url has both WebSocket and other servers, which cannot be mixed")
		}
	}
	t.servers = strings.Join(servers, ",")
	t.isWebSocket = slices.ContainsFunc(urls, isWebSocket)

	user := cfg.Current("user")
	password := cfg.Current("password")
	if password != "" && user == "" {
		return t, backend.Invalid("password is set but user is not; set both or neither")
	}
	if user != "" {
		authMethods = append(authMethods, "user")
		t.options = append(t.options, nats.UserInfo(user, password))
	}
	if s := cfg.Current("token"); s != "" {
		authMethods = append(authMethods, "token")
		t.options = append(t.options, nats.Token(s))
	}
	if file := cfg.String("credsFile"); file != "" {
		authMethods = append(authMethods, "credsFile")
		if _, err := textutil.ReadFile(file); err != nil {
			return t, backend.Invalid("credsFile: %v; name a file that the plugin's user can read", err)
		}
		t.options = append(t.options, nats.UserCredentials(file))
	}
	if file := cfg.String("nkeySeedFile"); file != "" {
		authMethods = append(authMethods, "nkeySeedFile")
		if _, err := textutil.ReadFile(file); err != nil { // the driver reads without a limit
			return t, backend.Invalid("nkeySeedFile: %v; name a file that the plugin's user can read", err)
		}
		option, err := nats.NkeyOptionFromSeed(file)
		if err != nil {
			return t, backend.Invalid("nkeySeedFile %q: %v; it must be a file with a user's NKey seed, which begins with SU", file, err)
		}
		t.options = append(t.options, option)
	}
	if len(authMethods) > 1 {
		return t, backend.Invalid("%s are set; use only one authentication method", strings.Join(authMethods, " and "))
	}

	secure, err := backend.TLS(cfg, cfg.Bool("tlsFirst") || cfg.Bool("insecureSkipVerify"))
	if err != nil {
		return t, err
	}
	if secure != nil {
		t.options = append(t.options, nats.Secure(secure))
		t.secure = true
		t.insecure = secure.InsecureSkipVerify
		t.roots = secure.RootCAs
	}

	t.tlsFirst = cfg.Bool("tlsFirst")
	if t.tlsFirst {
		t.options = append(t.options, nats.TLSHandshakeFirst())
	}
	return t, nil
}

// isWebSocket reports whether u, a result of parseServers, has the scheme ws or wss.
func isWebSocket(u *url.URL) bool { return u.Scheme[0] == 'w' }

// parseServers parses the url option, a list of servers that is separated by commas. As in
// the NATS client, every comma is a separator and every server may have its own credentials.
// A bare host shares the scheme and the credentials of the server before it.
func parseServers(text string) ([]*url.URL, error) {
	if err := storeurl.CheckPasswords(text, "nats"); err != nil { // before the commas become separators
		return nil, backend.Invalid("url: %v", err)
	}

	normalized := strings.ToLower(strings.TrimLeft(text, ", \t\r\n"))
	form := backend.Form{
		Text:  "nats://[user[:password]@]host[:port][,host[:port]…], tls://, ws:// or wss://",
		Ports: map[string]string{"nats": "4222", "tls": "4222", "ws": "80", "wss": "443"},
		Path:  strings.HasPrefix(normalized, "ws"), // only a WebSocket URL may have a path
	}

	var servers []string
	scheme := "nats"
	for server := range strings.SplitSeq(text, ",") {
		server = strings.TrimSuffix(strings.TrimSpace(server), "?") // an empty query is allowed
		if !form.Path && !strings.HasSuffix(server, "://") {
			server = strings.TrimSuffix(server, "/")
		}

		authority, _, _ := strings.Cut(server, "/")
		own, _, hasScheme := strings.Cut(server, "://")
		switch {
		case server == "":
			continue
		case hasScheme:
			scheme = own
		case strings.Contains(authority, "@"):
			server = scheme + "://" + server
		}
		servers = append(servers, server)
	}

	return form.ParseURL(strings.Join(servers, ","))
}
