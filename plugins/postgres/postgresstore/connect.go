package postgresstore

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// statementCacheSize is larger than the number of statements that the plugin uses.
const statementCacheSize = 32

// complete adds the connection settings that do not come from the url.
func (s settings) complete(c *pgx.ConnConfig) {
	// The timeout applies to each address, as in libpq, so that a dead first host does not use it
	// up.
	if c.ConnectTimeout == 0 {
		c.ConnectTimeout = s.connectTimeout
	}

	timeout := c.ConnectTimeout
	lookUp := c.LookupFunc
	if s.lookUp != nil {
		lookUp = s.lookUp
	}
	c.LookupFunc = func(ctx context.Context, host string) ([]string, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return lookUp(ctx, host)
	}

	// Accept only the primary, which changes with a failover.
	if s.guard != nil {
		c.ValidateConnect = s.guard.validate
	} else if hasSeveralHosts(c) { // the url gained a host after the start
		c.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
	}

	// By default the driver allocates 512 entries for each cache on every connection.
	c.StatementCacheCapacity = min(c.StatementCacheCapacity, statementCacheSize)
	c.DescriptionCacheCapacity = min(c.DescriptionCacheCapacity, statementCacheSize)

	// The driver quotes arguments itself in this mode, and refuses a session with other settings.
	if c.DefaultQueryExecMode == pgx.QueryExecModeSimpleProtocol {
		c.RuntimeParams["client_encoding"] = "UTF8"
		c.RuntimeParams["standard_conforming_strings"] = "on"
	}

	c.OnNotice = recordWarning
	if c.RuntimeParams["application_name"] == "" {
		c.RuntimeParams["application_name"] = "anarchon"
	}
}

// hasSeveralHosts reports whether c names more than one host. Fallbacks alone do not show that,
// because one host may be tried with and without TLS.
func hasSeveralHosts(c *pgx.ConnConfig) bool {
	return slices.ContainsFunc(c.Fallbacks, func(f *pgconn.FallbackConfig) bool { return f.Host != c.Host || f.Port != c.Port })
}

// notReplicated is the CustomData key of a connection whose last commit did not wait for the
// standbys.
const notReplicated = "anarchon: not replicated"

// recordWarning records the server's warning that a commit stopped waiting for the synchronous
// standbys, after a cancellation or during shutdown. Such a transaction is committed locally, but a
// failover may undo it. The warning is recognized by the server's routine name, which is not
// translated.
func recordWarning(c *pgconn.PgConn, n *pgconn.Notice) {
	if n.Routine == "SyncRepWaitForLSN" {
		c.CustomData()[notReplicated] = n.Message
	}
}

// takeWarning returns and clears the warning that recordWarning stored.
func takeWarning(c *pgx.Conn) string {
	data := c.PgConn().CustomData()
	text, _ := data[notReplicated].(string)
	delete(data, notReplicated)
	return text
}
