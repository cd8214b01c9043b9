package natsstore

import (
	"net/url"
	"os"
	"strings"

	"github.com/nats-io/nats.go"

	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// target says which servers to connect to, and as whom.
type target struct {
	servers  string // as the client takes them: with commas
	count    int
	options  []nats.Option
	secure   bool // it asks for TLS, be it url or not
	insecure bool // certificates are not checked
	tlsFirst bool // the TLS handshake precedes the greeting of the server
}

// readTarget is called for each connection: what says who we are may have been renewed.
func readTarget(cfg storekit.Config) (target, error) {
	var t target
	urls, err := parseServers(cfg.Current("url"))
	if err != nil {
		return t, err
	}
	t.count = len(urls)
	var ways []string // to say who we are
	servers := make([]string, 0, len(urls))
	for _, u := range urls {
		servers = append(servers, strings.ReplaceAll(u.String(), ",", "%2C")) // the client splits at every comma
		if u.User != nil {
			ways = []string{"a user in url"}
		}
		if (u.Scheme[0] == 'w') != (urls[0].Scheme[0] == 'w') {
			return t, backend.Invalid("url names websocket servers and others, which can't be mixed")
		}
	}
	t.servers = strings.Join(servers, ",")

	user, password := cfg.Current("user"), cfg.Current("password")
	if password != "" && user == "" {
		return t, backend.Invalid("password is set and user is not; both go together")
	}
	if user != "" {
		ways = append(ways, "user")
		t.options = append(t.options, nats.UserInfo(user, password))
	}
	if s := cfg.Current("token"); s != "" {
		ways = append(ways, "token")
		t.options = append(t.options, nats.Token(s))
	}
	if file := cfg.String("credsFile"); file != "" {
		ways = append(ways, "credsFile")
		if _, err := os.ReadFile(file); err != nil {
			return t, backend.Invalid("credsFile: %v; name a file that the plugin's user can read", err)
		}
		t.options = append(t.options, nats.UserCredentials(file))
	}
	if file := cfg.String("nkeySeedFile"); file != "" {
		ways = append(ways, "nkeySeedFile")
		option, err := nats.NkeyOptionFromSeed(file)
		if err != nil {
			return t, backend.Invalid("nkeySeedFile %q: %v; it must be a file with a user's NKey seed, which begins with SU", file, err)
		}
		t.options = append(t.options, option)
	}
	if len(ways) > 1 {
		return t, backend.Invalid("%s are set; at most one may be", strings.Join(ways, " and "))
	}
	secure, err := backend.TLS(cfg, cfg.Bool("tlsFirst") || cfg.Bool("insecureSkipVerify"))
	if err != nil {
		return t, err
	}
	if secure != nil {
		t.options = append(t.options, nats.Secure(secure))
		t.secure, t.insecure = true, secure.InsecureSkipVerify
	}
	if t.tlsFirst = cfg.Bool("tlsFirst"); t.tlsFirst {
		t.options = append(t.options, nats.TLSHandshakeFirst())
	}
	return t, nil
}

// parseServers parses the url option, a list of servers that is separated by commas. As in
// the NATS client, every comma is a separator and every server may have its own credentials.
// A bare host shares the scheme and the credentials of the server before it.
func parseServers(text string) ([]*url.URL, error) {
	form := backend.Form{
		Text:  "nats://[user[:password]@]host[:port][,host[:port]…], tls://, ws:// or wss://",
		Ports: map[string]string{"nats": "4222", "tls": "4222", "ws": "80", "wss": "443"},
		Path:  strings.HasPrefix(strings.ToLower(strings.TrimLeft(text, ", \t\r\n")), "ws"),
	}
	var servers []string
	scheme := "nats"
	for server := range strings.SplitSeq(text, ",") {
		server = strings.TrimSuffix(strings.TrimSpace(server), "?") // an empty query is allowed
		if !form.Path && !strings.HasSuffix(server, "://") {
			server = strings.TrimSuffix(server, "/")
		}
		authority, _, _ := strings.Cut(server, "/")
		switch own, _, hasScheme := strings.Cut(server, "://"); {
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
