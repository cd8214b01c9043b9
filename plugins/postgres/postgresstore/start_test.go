package postgresstore

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/port"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/connpool"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestConfigure configures a backend as storekit does, with defaults for all options but the
// schema.
func TestConfigure(t *testing.T) {
	set := testSettings(t)
	b := New(testEnv(t))
	if err := b.Configure(t.Context(), config(t, map[string]any{"url": set.url, "schema": set.schema})); err != nil {
		testerr.Fatal(t, err)
	}
	defer b.Close(context.Background())

	d, err := b.Describe(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}
	if d.Kind != store.KindLease {
		t.Errorf("Kind = %v, want %v", d.Kind, store.KindLease)
	}
	if !d.Memory.Forever {
		t.Error("Memory.Forever = false, want true")
	}
	if d.Clock != store.ClockStore {
		t.Errorf("Clock = %v, want %v", d.Clock, store.ClockStore)
	}
	if !d.Fenced {
		t.Error("Fenced = false, want true")
	}
	if !d.History {
		t.Error("History = false, want true")
	}
	if d.Format != Format {
		t.Errorf("Format = %v, want %v", d.Format, Format)
	}
	if !strings.HasPrefix(d.Product, "PostgreSQL 1") {
		t.Errorf("product %q", d.Product)
	}

	u, err := url.Parse(set.url)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"address": u.Host, "role": u.User.Username(), "schema": set.schema, "namespace": "default", "connection": "direct, no TLS",
		"poolSize": "4", "heartbeatPoolSize": "2", "fsync": "on", "synchronous_commit": "on",
		"default_transaction_isolation": "read committed",
	} {
		if got := setting(d, name); got != want {
			t.Errorf("setting %s is %q; want %q", name, got, want)
		}
	}
	if text := fmt.Sprintf("%+v", d); strings.Contains(text, testPassword) {
		t.Errorf("the description contains the password: %s", text)
	}
}

func setting(d store.Description, name string) string {
	i := slices.IndexFunc(d.Settings, func(s store.Setting) bool { return s.Name == name })
	if i < 0 {
		return "(none)"
	}
	return d.Settings[i].Value
}

// Invalid options are rejected before the server is contacted.
func TestBadOptions(t *testing.T) {
	for name, test := range map[string]struct {
		options map[string]any
		want    string
	}{
		"unknown option":        {map[string]any{"poolsize": 3}, `did you mean "poolSize"`},
		"pool size 0":           {map[string]any{"poolSize": 0}, "poolSize"},
		"heartbeat pool size 0": {map[string]any{"heartbeatPoolSize": 0}, "heartbeatPoolSize"},
		"no duration":           {map[string]any{"callTimeout": "soon"}, "callTimeout"},
		"no TLS mode":           {map[string]any{"sslMode": "maybe"}, "verify-full"},
		"no schema":             {map[string]any{"schema": "a b"}, "schema"},
		"system schema":         {map[string]any{"schema": "pg_mine"}, "schema"},
		"schema too long":       {map[string]any{"schema": strings.Repeat("s", 64)}, "schema"},
		"namespace":             {map[string]any{"namespace": ""}, "namespace"},
		"namespace too long":    {map[string]any{"namespace": strings.Repeat("n", 201)}, "namespace"},
		"another scheme":        {map[string]any{"url": "mysql://u:tOp-s3cret@h/d"}, "a valid libpq connection string"},
		"password not encoded":  {map[string]any{"url": "postgres://u:" + testPassword + "@h/d"}, "option password"},
		"port":                  {map[string]any{"url": "postgres://u:tOp-s3cret@h:port/d"}, "port"},
		"broken pairs":          {map[string]any{"url": "host=h password='" + testPassword}, "a valid libpq connection string"},
		"service":               {map[string]any{"url": "service=none-such servicefile=/nowhere"}, "failed to read service"},
		"root certificate":      {map[string]any{"url": "postgres://h/d", "sslMode": "verify-full", "sslRootCert": "/nowhere/ca.pem"}, "/nowhere/ca.pem"},
		"client certificate": {
			map[string]any{"url": "postgres://h/d", "sslMode": "require", "sslCert": "/nowhere/c.pem", "sslKey": "/nowhere/k.pem"},
			"/nowhere/k.pem",
		},
		"session attributes":     {map[string]any{"url": "postgres://h/d?target_session_attrs=fast"}, "target_session_attrs"},
		"execution mode":         {map[string]any{"url": "postgres://h/d?default_query_exec_mode=fast"}, "default_query_exec_mode"},
		"secret of another type": {map[string]any{"password": 12345678}, "password"},
	} {
		t.Run(name, func(t *testing.T) {
			raw := jsonOf(t, test.options)
			cfg, err := storekit.ParseConfig(Info().Options, raw)
			if err == nil {
				if err = New(testEnv(t)).Configure(t.Context(), cfg); !errors.Is(err, store.ErrInvalid) {
					t.Errorf("got %v; want ErrInvalid", err)
				}
			}

			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Fatalf("got %v; want an error with %q", err, test.want)
			}
			if strings.Contains(err.Error(), "s3cret") || strings.Contains(err.Error(), "12345678") {
				t.Errorf("the error contains a secret: %v", err)
			}
		})
	}
}

// A failure to connect is reported within seconds, with a remedy and without the password.
func TestBadServer(t *testing.T) {
	set := testSettings(t)
	a := newAdmin(t, set)
	role := a.role()

	silent, err := net.Listen("tcp", "127.0.0.1:0") // accepts connections but never responds
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	host := func(addr string) func(*url.URL) { return func(u *url.URL) { u.Host = addr } }

	for name, test := range map[string]struct {
		change func(*url.URL)
		class  error
		want   string
	}{
		"wrong password": {
			change: func(u *url.URL) { u.User = url.UserPassword("postgres", "wrong-s3cret") },
			class:  store.ErrNotApplied,
			want:   "check user and password",
		},
		"no such role": {
			change: func(u *url.URL) { u.User = url.UserPassword("nobody", "wrong-s3cret") },
			class:  store.ErrNotApplied,
			want:   "check user and password",
		},
		"no such host": {
			change: host("no-such..host:5432"), // invalid, so no resolver is queried
			class:  store.ErrNotApplied,
			want:   "no such host",
		},
		"closed port": {
			change: host(port.RefusingAddr(t)),
			class:  store.ErrNotApplied,
			want:   "nothing listens",
		},
		"silent server": {
			change: host(silent.Addr().String()),
			class:  store.ErrNotApplied,
			want:   "no host responded in time",
		},
		"silent server, one attempt": {
			change: func(u *url.URL) { u.Host, u.RawQuery = silent.Addr().String(), "sslmode=disable" },
			class:  store.ErrNotApplied,
			want:   "no host responded in time",
		},
		"no such database": {
			change: func(u *url.URL) { u.Path = "/no_such_db" },
			class:  store.ErrNotApplied,
			want:   "create the database",
		},
		"no schema, and no privilege to create it": {
			change: func(u *url.URL) { u.User = url.UserPassword(role, testPassword) },
			class:  store.ErrNotApplied,
			want:   "GRANT CREATE ON DATABASE postgres TO " + quoteName(role),
		},
		"TLS is required but unavailable": {
			change: func(u *url.URL) { u.RawQuery = "sslmode=require" },
			class:  store.ErrNotApplied,
			want:   "refused TLS",
		},
		"read-only transactions": {
			change: func(u *url.URL) { u.RawQuery = "default_transaction_read_only=on" },
			class:  store.ErrInvalid,
			want:   "default_transaction_read_only",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "wrong password" || name == "no such role" {
				onlyWithPasswords(t, set)
			}
			options := map[string]any{"url": set.withURL(t, test.change).url, "schema": set.schema}
			if strings.HasPrefix(name, "silent") {
				options["connectTimeout"] = "1s" // TestConnectTimeoutIsShort checks the default
			}

			begin := time.Now()
			err := New(testEnv(t)).Configure(t.Context(), config(t, options))
			if took := time.Since(begin); took > 5*time.Second {
				inconclusive.Errorf(t, "took %v", took)
			}

			if !errors.Is(err, test.class) || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v; want %v and %q", err, test.class, test.want)
			}
			for _, secret := range []string{"s3cret", url.QueryEscape(testPassword)} {
				if err != nil && strings.Contains(err.Error(), secret) {
					t.Errorf("the error contains the password: %v", err)
				}
			}
		})
	}
}

// With the default timeout, startup against an unresponsive server fails within five seconds, with
// one second to spare.
func TestConnectTimeoutIsShort(t *testing.T) {
	set, err := readSettings(config(t, nil))
	if err != nil || set.connectTimeout > 4*time.Second {
		t.Errorf("a connection may take %v, %v; want at most 4 s", set.connectTimeout, err)
	}
}

// onlyWithPasswords skips the test if the server does not check passwords.
func onlyWithPasswords(t *testing.T, set settings) {
	if u, err := url.Parse(set.url); err != nil || u.User == nil {
		t.Skipf("the server of %s is reached without a password", serverEnv)
	}
}

// The option password overrides a wrong password in both forms of connection string.
func TestPasswordOption(t *testing.T) {
	set := testSettings(t)
	u, err := url.Parse(set.url)
	if err != nil {
		t.Fatal(err)
	}
	password, _ := u.User.Password()
	wrong := set.withURL(t, func(u *url.URL) { u.User = url.UserPassword(u.User.Username(), "wrong") })
	pairs := fmt.Sprintf("host=%s port=%s user=%s dbname=%s", u.Hostname(), u.Port(), u.User.Username(), strings.TrimPrefix(u.Path, "/"))

	for _, server := range []string{wrong.url, pairs + " password=wrong", pairs} {
		b := New(testEnv(t))
		if err := b.Configure(t.Context(), config(t, map[string]any{"url": server, "password": password, "schema": set.schema})); err != nil {
			testerr.Error(t, err)
		}
		if err := b.Close(t.Context()); err != nil {
			testerr.Error(t, err)
		}
	}
}

// Parameters that the url omits come from libpq's environment variables.
func TestEnvironmentVariables(t *testing.T) {
	set := testSettings(t)
	u, err := url.Parse(set.url)
	if err != nil {
		t.Fatal(err)
	}

	password, _ := u.User.Password()
	for name, value := range map[string]string{
		"PGHOST":     u.Hostname(),
		"PGPORT":     u.Port(),
		"PGUSER":     u.User.Username(),
		"PGPASSWORD": password,
		"PGDATABASE": strings.TrimPrefix(u.Path, "/"),
	} {
		t.Setenv(name, value)
	}

	set.url = ""
	if err := tryOpen(t, set); err != nil {
		t.Error(err)
	}
}

// A backend leaves nothing running after Close, or after a failed open.
func TestNoLeak(t *testing.T) {
	set := testSettings(t)
	before := goleak.IgnoreCurrent()

	b := newBackend(testEnv(t))
	if err := b.open(t.Context(), set); err != nil {
		testerr.Fatal(t, err)
	}
	mustClaim(t, b, claimOf("j", time.Now().UnixMilli()), store.VerdictWon)
	if err := b.Close(t.Context()); err != nil {
		testerr.Error(t, err)
	}

	noDatabase := set.withURL(t, func(u *url.URL) { u.Path = "/no_such_db" })
	if err := tryOpen(t, noDatabase); err == nil {
		t.Error("opened a database that does not exist")
	}
	if err := New(testEnv(t)).Close(t.Context()); err != nil {
		t.Errorf("Close of an unconfigured backend: %v", err)
	}

	goleak.VerifyNone(t, before)
}

// Close waits for calls in flight, but only until its context is done.
func TestCloseIsBounded(t *testing.T) {
	set := testSettings(t)
	b := newBackend(testEnv(t))
	if err := b.open(t.Context(), set); err != nil {
		testerr.Fatal(t, err)
	}

	started := make(chan struct{})
	end := make(chan struct{})
	go b.pool.Use(t.Context(), connpool.Bulk, func(context.Context, *connection) error {
		close(started)
		<-end
		return nil
	})
	<-started

	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := b.Close(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v; want the deadline", err)
	}

	close(end)
	if err := b.Close(t.Context()); err != nil { // waits for the first Close
		t.Error(err)
	}
}
