package postgresstore

import (
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/connpool"
	"github.com/anarchon-go/anarchon/storekit"
)

// startRefusingProxy returns the url of a proxy that responds to every login with an error.
func startRefusingProxy(t *testing.T, code, message string) string {
	address := serveConnections(t, func(client net.Conn) {
		server := pgproto3.NewBackend(client, client)
		if _, err := server.ReceiveStartupMessage(); err != nil {
			return
		}
		server.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: code, Message: message})
		_ = server.Flush() // the client reports a lost response
	})
	return "postgres://app@" + address + "/app?sslmode=disable"
}

// cachedError returns the message with which PgBouncer repeats the cause of its last failed login.
func cachedError(cause string) string {
	return "server login has been failing, cached error: " + cause + " (server_login_retry)"
}

// The messages are those of PgBouncer, Supavisor and Neon's proxy.
func TestStartWithoutStoreBehindProxy(t *testing.T) {
	for _, test := range []struct {
		code, message string
		waits         bool
	}{
		{"XX000", "Max client connections reached", true},
		{"XX000", "MaxClientsInSessionMode: max clients reached", true},
		{"XX000", "Max pools count reached", true},
		{"XX000", "Unable to check out connection from the pool due to timeout", true},
		{"XX000", "Couldn't connect to compute node", true},
		{"XX000", "Control plane request failed", true},
		{"XX000", "Control plane request failed: endpoint is temporarily unavailable.", true},
		{"XX000", "Failed to acquire permit to connect to the database.", true},
		{"53000", "Your account or project has exceeded the compute time quota.", true},

		{"08P01", cachedError("connect failed"), true},
		{"08P01", cachedError("connect timeout"), true},
		{"08P01", cachedError("server DNS lookup failed"), true},
		{"08P01", cachedError("the database system is starting up"), true},
		{"08P01", "server conn crashed?", true},
		{"08P01", "client_login_timeout (server down)", true},
		{"08P01", "pgbouncer cannot connect to server", true},
		{"08P01", "server login has been failing, try again later (server_login_retry)", true},
		{"57P01", "terminating connection due to administrator command", true},
		{"08006", "Failed to connect to database: {:error, :econnrefused}", true},
		{"XX000", "Connection to database closed. Check logs for more information", true},
		{"XX000", "Circuit breaker open: Unable to establish connection to upstream database", true},
		{"XX000", "Circuit breaker open: Failed to retrieve database credentials", true},
		{"XX000", "(ECIRCUITBREAKER) too many failed attempts to connect to the database, new connections are temporarily blocked", true},
		{"XX000", "(ECIRCUITBREAKER) failed to retrieve database credentials after multiple attempts, new connections are temporarily blocked", true},
		{"XX000", "(EAUTHQUERY) authentication query failed: connection to database not available", true},
		{"XX000", "(EAUTHQUERY) auth_query secret check timed out", true},

		{"08P01", cachedError(`database "app" does not exist`), false},
		{"08P01", cachedError(`password authentication failed for user "app"`), false},
		{"08006", "Failed to connect to database: password authentication failed", false},
		{"08P01", "SASL authentication failed", false},
		{"XX000", "Circuit breaker open: Too many authentication errors", false},
		{"XX000", "(ECIRCUITBREAKER) too many authentication failures, new connections are temporarily blocked", false},
		{"XX000", "(EAUTHQUERY) user not found in the database", false},
		{"XX000", "Tenant or user not found", false},
		{"XX000", "SSL connection is required", false},
		{"XX000", "password authentication failed for user 'app'", false},
		{"28P01", `password authentication failed for user "app"`, false},
		{"XX000", "Control plane request failed: endpoint cannot be found", false},
	} {
		t.Run(test.message, func(t *testing.T) {
			plugin, err := storekit.Open(t.Context(), storekit.Plugin{
				InProcess:         New,
				Namespace:         defaultNamespace,
				Config:            map[string]any{"url": startRefusingProxy(t, test.code, test.message)},
				StartWithoutStore: true,
				Logger:            slog.New(slog.DiscardHandler),
			})
			if err == nil {
				defer plugin.Close()
				_, err = plugin.Describe(t.Context())
			} else if test.waits {
				t.Fatalf("Open: %v; want it to wait for the store", err)
			}

			if waits := errors.Is(err, store.ErrUnavailable); waits != test.waits {
				t.Fatalf("error = %v; matches ErrUnavailable = %t, want %t", err, waits, test.waits)
			}
			if err == nil || !strings.Contains(err.Error(), test.message) {
				t.Errorf("error = %v, want the proxy's message", err)
			}
		})
	}
}

func TestRefusedLoginDoesNotSplitBatch(t *testing.T) {
	refusal := &pgconn.PgError{Code: "XX000", Message: "Couldn't connect to compute node"}
	if concernsItem(errs.NotApplied("connect", &connpool.NotSentError{Err: refusal})) {
		t.Error("a refused login counts as the error of one item")
	}
}
