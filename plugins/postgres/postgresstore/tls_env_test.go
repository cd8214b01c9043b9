package postgresstore

import (
	"encoding/pem"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/plugins/internal/connsecurity"
)

// variables are environment variables by name.
type variables map[string]string

// setVariables replaces the variables that affect TLS.
func setVariables(t *testing.T, env variables) {
	t.Helper()
	setHome(t, false)
	for _, name := range []string{"PGSSLMODE", "PGSSLROOTCERT", "PGCHANNELBINDING", "PGREQUIREAUTH", "PGREQUIRESSL", "PGSSLMINPROTOCOLVERSION"} {
		t.Setenv(name, "")
		t.Setenv(inspection.WithheldPrefix+name, "")
	}
	for name, value := range env {
		t.Setenv(name, value)
	}
}

// The environment can add protection to a url, but never removes any.
func TestTLSFromEnvironment(t *testing.T) {
	ca, _ := backendtest.SelfSignedFiles(t, t.TempDir(), "a test")
	t.Chdir(filepath.Dir(ca))
	const services = "[off]\nsslmode=disable\n[full]\nsslmode=verify-full\n"
	if err := os.WriteFile("services", []byte(services), 0o600); err != nil {
		t.Fatal(err)
	}

	const withheld, missing = inspection.WithheldCAEnv, "missing.pem"
	const plain, chain, full = connsecurity.Plain, connsecurity.ChainOnly, connsecurity.Verified
	ownCA := "sslrootcert=" + url.PathEscape(ca)
	for _, test := range []struct {
		name, query string
		env         variables
		want        connsecurity.Level // of the weakest connection that the driver would accept
		wantsCA     bool
	}{
		{"the environment demands TLS", "", variables{"PGSSLMODE": "verify-full", withheld: ca}, full, true},
		{"the url demands TLS", "sslmode=verify-full", variables{withheld: ca}, full, true},
		{"a service file demands TLS", "service=full", variables{withheld: ca}, full, true},
		{"require", "sslmode=require", variables{withheld: ca}, chain, true},
		{"relative path", "sslmode=verify-full", variables{withheld: filepath.Base(ca)}, full, true},
		{"no demand", "", variables{withheld: missing}, plain, false},
		{"the url disables TLS", "sslmode=disable", variables{"PGSSLMODE": "verify-full", withheld: missing}, plain, false},
		{"Unix socket", "host=/nowhere", variables{"PGSSLMODE": "verify-full", withheld: missing}, plain, false},
		{"the url has a CA", "sslmode=verify-full&" + ownCA, variables{withheld: missing}, full, true},
		{"require beside the url's mode", "sslmode=verify-full", variables{"PGSSLMODE": "require"}, full, false},
		{"require beside the url's CA", ownCA, variables{"PGSSLMODE": "require"}, chain, true},
		{"prefer beside the url's CA", ownCA, variables{"PGSSLMODE": "prefer"}, chain, true},
		{"disable beside the url's CA", ownCA, variables{"PGSSLMODE": "disable"}, chain, true},
		{"PGSERVICE beside the url's CA", ownCA, variables{"PGSERVICE": "off"}, chain, true},
		{"disable beside an empty CA", "sslrootcert=", variables{"PGSSLMODE": "disable"}, plain, false},
		{"disable beside PGSSLROOTCERT", "", variables{"PGSSLMODE": "disable", "PGSSLROOTCERT": ca}, plain, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			setVariables(t, test.env)
			t.Setenv("PGSERVICEFILE", "services")

			cfg, err := settings{url: "postgres://u@db.invalid/d?" + test.query}.parse()
			if err != nil {
				t.Fatal(err)
			}
			addresses := allAddresses(&cfg.ConnConfig.Config)
			if got := connsecurity.Of(addresses[len(addresses)-1].TLSConfig); got != test.want {
				t.Errorf("security of the last fallback = %v, want %v", got, test.want)
			}
			if got := hasCA(&cfg.ConnConfig.Config); got != test.wantsCA {
				t.Errorf("has a CA = %v, want %v", got, test.wantsCA)
			}
		})
	}
}

func TestUsedCAIsNotReportedAsWithheld(t *testing.T) {
	ca, _ := backendtest.SelfSignedFiles(t, t.TempDir(), "a test")
	setVariables(t, variables{inspection.WithheldEnv: "PGSSLROOTCERT", inspection.WithheldCAEnv: ca})

	for mode, want := range map[string]bool{"verify-full": false, "prefer": true} {
		names := settings{url: "postgres://u@db.invalid/d?sslmode=" + mode}.withheldVariables()
		if got := slices.Contains(names, "PGSSLROOTCERT"); got != want {
			t.Errorf("sslmode=%s: PGSSLROOTCERT is reported = %v, want %v", mode, got, want)
		}
	}
}

func TestBadSettingDoesNotBlamePassword(t *testing.T) {
	cert, _ := backendtest.SelfSigned(t, "a test")
	block, _ := pem.Decode([]byte(cert))
	t.Chdir(t.TempDir())
	if err := os.WriteFile("ca.der", block.Bytes, 0o600); err != nil {
		t.Fatal(err)
	}

	for _, test := range []struct {
		query, option string
		env           variables
		want          string
	}{
		{query: "sslmode=no-verify", want: "sslmode is set in the url; it must be disable, allow,"},
		{env: variables{"PGSSLMODE": "no-verify"}, want: `PGSSLMODE is "no-verify"; it must be disable,`},
		{query: "sslrootcert=ca.der", want: "sslrootcert is set in the url; it must be a file of PEM certificates"},
		{option: "ca.der", want: `sslRootCert is "ca.der"; it must be a file of PEM certificates`},
		{query: "sslmode=require", env: variables{inspection.WithheldCAEnv: "x"}, want: `PGSSLROOTCERT is "x"; it must be a readable file`},
		{query: "sslcert=ca.der", want: `both "sslcert" and "sslkey" are required`},
		{query: "connect_timeout=soon", want: "invalid connect_timeout"},
		{query: "channel_binding=yes", want: "unknown channel_binding"},
	} {
		t.Run(test.want, func(t *testing.T) {
			setVariables(t, test.env)
			_, err := settings{url: "postgres://u:s3cret@db.invalid/d?" + test.query, sslRootCert: test.option}.parse()
			if !errors.Is(err, store.ErrInvalid) || !strings.Contains(err.Error(), test.want) {
				t.Fatalf("error = %v, want ErrInvalid with %q", err, test.want)
			}
			for _, unwanted := range []string{"password", "s3cret"} {
				if strings.Contains(err.Error(), unwanted) {
					t.Errorf("error = %v, want no %q in it", err, unwanted)
				}
			}
		})
	}
}
