package postgresstore

import (
	"crypto/tls"
	"errors"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// libpqParameters lists all parameters of libpq 18, each with a typical value and whether the
// plugin accepts it.
var libpqParameters = map[string]struct {
	value    string
	accepted bool
}{
	"host": {"h", true}, "hostaddr": {"10.0.0.1", false}, "port": {"5432", true}, "dbname": {"d", true}, "user": {"u", true},
	"password": {"p", true}, "passfile": {"/nowhere", true}, "require_auth": {"scram-sha-256", true}, "channel_binding": {"prefer", true},
	"connect_timeout": {"10", true}, "client_encoding": {"UTF8", true}, "options": {"-c geqo=off", true}, "application_name": {"a", true},
	"fallback_application_name": {"a", true}, "keepalives": {"1", true}, "keepalives_idle": {"60", true}, "keepalives_interval": {"10", true},
	"keepalives_count": {"3", true}, "tcp_user_timeout": {"30000", true}, "replication": {"database", false}, "gssencmode": {"disable", true},
	"sslmode": {"require", true}, "sslnegotiation": {"postgres", true}, "sslcompression": {"0", true}, "sslcert": {"", true}, "sslkey": {"", true},
	"sslkeylogfile": {"/tmp/keys", false}, "sslpassword": {"p", true}, "sslcertmode": {"allow", true}, "sslrootcert": {"", true},
	"sslcrl": {"/etc/crl.pem", false}, "sslcrldir": {"/etc/crl", false}, "sslsni": {"1", true}, "requirepeer": {"postgres", false},
	"ssl_min_protocol_version": {"TLSv1.2", true}, "ssl_max_protocol_version": {"TLSv1.3", true}, "min_protocol_version": {"3.0", true},
	"max_protocol_version": {"3.0", true}, "krbsrvname": {"postgres", true}, "gsslib": {"gssapi", true}, "gssdelegation": {"0", true},
	"scram_client_key": {"k", false}, "scram_server_key": {"k", false}, "service": {"", true}, "servicefile": {"/nowhere", true},
	"target_session_attrs": {"read-write", true}, "load_balance_hosts": {"random", true},
	"oauth_issuer": {"https://i", false}, "oauth_client_id": {"i", false}, "oauth_client_secret": {"s", false}, "oauth_scope": {"s", false},
}

// Each libpq parameter either works or is named in an error. None is sent to the server as a
// setting.
func TestLibpqParameters(t *testing.T) {
	settingsOfServer := []string{"application_name", "client_encoding", "options"}
	for name, p := range libpqParameters {
		if p.value == "" {
			continue // there are no such files here
		}

		urlForm := "postgres://h/d?" + name + "=" + strings.ReplaceAll(url.QueryEscape(p.value), "+", "%20")
		keywordForm := "host=h " + name + "='" + p.value + "'"
		for _, text := range []string{urlForm, keywordForm} {
			cfg, err := (&settings{url: text}).parse()
			switch {
			case !p.accepted:
				if !errors.Is(err, store.ErrInvalid) || !strings.Contains(err.Error(), name+",") {
					t.Errorf("%s: %v; want it refused by its name", text, err)
				}
			case err != nil:
				t.Errorf("%s: %v; want it accepted", text, err)
			default:
				for sent := range maps.Keys(cfg.ConnConfig.RuntimeParams) {
					if !slices.Contains(settingsOfServer, sent) {
						t.Errorf("%s: %s is sent to the server", text, sent)
					}
				}
			}
		}
	}
}

// Accepted parameters take effect, and values that need an unsupported feature are rejected.
func TestParameterValues(t *testing.T) {
	for text, want := range map[string]string{
		"gssencmode=require":                "gssencmode",
		"keepalives_idle=soon":              "keepalives_idle",
		"ssl_min_protocol_version=TLSv2":    "ssl_min_protocol_version",
		"sslcrl=/etc/crl.pem sslmode=allow": "revocation",
	} {
		if _, err := (&settings{url: "host=h " + text}).parse(); !errors.Is(err, store.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want it refused with %q", text, err, want)
		}
	}

	for text, want := range map[string]string{
		"": "anarchon", "application_name=a": "a", "fallback_application_name=f": "f", "application_name=a fallback_application_name=f": "a",
	} {
		cfg, err := (&settings{url: "host=h " + text}).parse()
		if err != nil || cfg.ConnConfig.RuntimeParams["application_name"] != want {
			t.Errorf("%q: application_name %q, %v; want %q", text, cfg.ConnConfig.RuntimeParams, err, want)
		}
	}

	cfg, err := (&settings{url: "host=h ssl_min_protocol_version=TLSv1.3"}).parse()
	if err != nil || cfg.ConnConfig.TLSConfig.MinVersion != tls.VersionTLS13 {
		t.Errorf("TLS from version %#x, %v; want 1.3", cfg.ConnConfig.TLSConfig.MinVersion, err)
	}

	keep, err := keepAlive(map[string]string{"keepalives": "1", "keepalives_idle": "60", "keepalives_interval": "10", "keepalives_count": "3"})
	if err != nil {
		t.Fatalf("keepAlive: %v", err)
	}
	if want := (net.KeepAliveConfig{Enable: true, Idle: time.Minute, Interval: 10 * time.Second, Count: 3}); keep != want {
		t.Errorf("keepAlive = %+v, want %+v", keep, want)
	}
}

// These values of replication request an ordinary connection.
func TestReplicationOffIsAccepted(t *testing.T) {
	for _, url := range []string{"postgres://h/d?replication=false", "host=h replication=0"} {
		if _, err := (&settings{url: url}).parse(); err != nil {
			t.Errorf("url %q: %v", url, err)
		}
	}
}
