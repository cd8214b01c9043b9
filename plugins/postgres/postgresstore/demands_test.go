package postgresstore

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// withhold sets the variables that a plugin process has if the service has name=value.
func withhold(t *testing.T, name, value string) {
	t.Helper()
	setVariables(t, variables{inspection.WithheldEnv: name, inspection.WithheldPrefix + name: value})
}

// serveCleartextLogin starts a server that asks for the password in clear text, and then disconnects.
// It offers TLS 1.2 with a self-signed certificate if hasTLS is set.
func serveCleartextLogin(t *testing.T, hasTLS bool) (address string, gotPassword *atomic.Bool) {
	t.Helper()
	cert, err := tls.LoadX509KeyPair(backendtest.SelfSignedFiles(t, t.TempDir(), "a test"))
	if err != nil {
		t.Fatal(err)
	}

	gotPassword = new(atomic.Bool)
	var serve func(conn net.Conn)
	serve = func(conn net.Conn) {
		defer conn.Close()
		client := pgproto3.NewBackend(conn, conn)
		first, _ := client.ReceiveStartupMessage()
		_, wantsTLS := first.(*pgproto3.SSLRequest)
		switch {
		case wantsTLS && hasTLS:
			conn.Write([]byte("S"))
			serve(tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{cert}, MaxVersion: tls.VersionTLS12}))
		case wantsTLS:
			conn.Write([]byte("N"))
		default:
			client.Send(&pgproto3.AuthenticationCleartextPassword{})
			client.Flush()
			reply, _ := client.Receive()
			if _, ok := reply.(*pgproto3.PasswordMessage); ok {
				gotPassword.Store(true)
			}
		}
	}
	return serveConnections(t, serve), gotPassword
}

// serveConnections starts a server that calls serve for each connection.
func serveConnections(t *testing.T, serve func(conn net.Conn)) (address string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return testproxy.Serve(t, listener, func(_ *testproxy.Proxy, client net.Conn) { serve(client) }).Addr()
}

func TestDemandsProtectThePassword(t *testing.T) {
	t.Chdir(t.TempDir())
	const services = "[own]\nchannel_binding = prefer\nsslmode=prefer\n[other]\n#channel_binding=prefer\nport=1\n"
	if err := os.WriteFile("services", []byte(services), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, test := range []struct {
		variable, query string
		lacksTLS        bool
		refusal         string // empty if the server gets the password
	}{
		{variable: "PGCHANNELBINDING=require", refusal: "channel_binding=prefer"},
		{variable: "PGCHANNELBINDING=require", lacksTLS: true, refusal: "channel_binding=prefer"},
		{variable: "PGCHANNELBINDING=require", query: "sslmode=require", refusal: "channel_binding=prefer"},
		{variable: "PGCHANNELBINDING=require", query: "servicefile=services&service=other", refusal: "channel_binding=prefer"},
		{variable: "PGCHANNELBINDING=require", query: "servicefile=services&service=own"},
		{variable: "PGCHANNELBINDING=require", query: "channel_binding=prefer"},
		{variable: "PGCHANNELBINDING=require", query: "sslmode=disable"},
		{variable: "PGSSLROOTCERT=system", refusal: "certificate"},
		{variable: "PGSSLROOTCERT=system", query: "sslrootcert="},
		{variable: "PGSSLROOTCERT=system", query: "sslmode=disable"},
		{variable: "PGREQUIREAUTH=scram-sha-256", refusal: "PGREQUIREAUTH"},
		{variable: "PGREQUIREAUTH=scram-sha-256", query: "sslmode=disable", refusal: "PGREQUIREAUTH"},
		{variable: "PGREQUIREAUTH=scram-sha-256", query: "require_auth=password"},
		{variable: "PGREQUIRESSL=1", lacksTLS: true, refusal: "refused TLS"},
		{variable: "PGREQUIRESSL=1", lacksTLS: true, query: "servicefile=services&service=own"},
		{variable: "PGREQUIRESSL=0", lacksTLS: true},
		{variable: "PGSSLMINPROTOCOLVERSION=TLSv1.3", query: "sslmode=require", refusal: "protocol version"},
		{variable: "PGSSLMINPROTOCOLVERSION=TLSv1.3", query: "sslmode=require&ssl_min_protocol_version=TLSv1.2"},
	} {
		name, value, _ := strings.Cut(test.variable, "=")
		check := func(t *testing.T) {
			address, gotPassword := serveCleartextLogin(t, !test.lacksTLS)
			err := tryOpen(t, settingsOn(t, "postgres://u:s3cret@"+address+"/d?"+test.query))
			if got, want := gotPassword.Load(), test.refusal == ""; got != want {
				t.Errorf("the server got the password = %v, want %v", got, want)
			}
			if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), test.refusal) {
				t.Errorf("error = %v, want ErrNotApplied with %q", err, test.refusal)
			}
		}

		t.Run("withheld "+test.variable+" "+test.query, func(t *testing.T) {
			withhold(t, name, value)
			check(t)
		})
		if test.refusal != "" {
			t.Run("in process "+test.variable+" "+test.query, func(t *testing.T) {
				setVariables(t, variables{name: value})
				check(t)
			})
		}
	}
}

// With sslmode=prefer, the error of a login that times out also lists the refused attempt with TLS.
func TestTLSAdviceOnlyIfTLSIsRequired(t *testing.T) {
	address := serveConnections(t, func(conn net.Conn) {
		defer conn.Close()
		first, _ := pgproto3.NewBackend(conn, conn).ReceiveStartupMessage()
		if _, wantsTLS := first.(*pgproto3.SSLRequest); wantsTLS {
			conn.Write([]byte("N"))
		}
		<-t.Context().Done()
	})

	for mode, want := range map[string]bool{"prefer": false, "require": true} {
		set := settingsOn(t, "postgres://u@"+address+"/d?sslmode="+mode)
		if !want {
			set.connectTimeout = 500 * time.Millisecond
		}

		err := tryOpen(t, set)
		if err == nil {
			t.Fatalf("sslmode=%s: the login succeeded, want an error", mode)
		}
		if got := strings.Contains(err.Error(), "needs a server with TLS"); got != want {
			t.Errorf("sslmode=%s: the error has advice about TLS = %v, want %v: %v", mode, got, want, err)
		}
	}
}

func TestOnlyUnappliedDemandsAreReportedAsWithheld(t *testing.T) {
	for name, value := range (variables{"PGCHANNELBINDING": "require", "PGREQUIREAUTH": "scram-sha-256", "PGSSLROOTCERT": "system"}) {
		withhold(t, name, value)
		for host, want := range map[string]bool{"db.invalid": false, "/nowhere": true} {
			names := settings{url: "host=" + host}.withheldVariables()
			if got := slices.Contains(names, name); got != want {
				t.Errorf("host %s: %s is reported = %v, want %v", host, name, got, want)
			}
		}
	}
}
