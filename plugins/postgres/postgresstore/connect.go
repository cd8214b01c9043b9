package postgresstore

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// pingTimeout is how long an idle connection may take to show that it lives
// before another is made.
const pingTimeout = 2 * time.Second

// fewStatements are more than the plugin has.
const fewStatements = 32

// newPool makes a pool that connects when it is first asked. idle connections
// are kept ready.
func newPool(set settings, size, idle int) (*pgxpool.Pool, error) {
	cfg, err := set.parse()
	if err != nil {
		return nil, err
	}
	cfg.MaxConns, cfg.MinConns, cfg.MinIdleConns = int32(size), int32(idle), 0
	cfg.MaxConnLifetime = set.maxConnLifetime
	cfg.MaxConnLifetimeJitter = set.maxConnLifetime / 10
	cfg.PingTimeout = pingTimeout
	cfg.AfterConnect = registerBytea
	cfg.BeforeConnect = func(_ context.Context, c *pgx.ConnConfig) error {
		fresh, err := set.parse()
		if err != nil {
			return errors.New(err.Error()) // of no class: it is not the call that is invalid
		}
		*c = *fresh.ConnConfig
		return nil
	}
	return pgxpool.NewWithConfig(context.Background(), cfg)
}

// complete adds what a connection needs beside what the url says.
func (s settings) complete(c *pgx.ConnConfig) {
	// For each address, as libpq has it: of several hosts the first may be dead.
	if c.ConnectTimeout == 0 {
		c.ConnectTimeout = s.connectTimeout
	}
	lookUp, timeout := c.LookupFunc, c.ConnectTimeout
	c.LookupFunc = func(ctx context.Context, host string) ([]string, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return lookUp(ctx, host)
	}
	// Only the primary will do; which one it is changes with a failover.
	if several(c) {
		c.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite
		if s.guard != nil {
			c.ValidateConnect = s.guard.validate
		}
	}
	// The driver makes room for 512 of each on every connection.
	c.StatementCacheCapacity = min(c.StatementCacheCapacity, fewStatements)
	c.DescriptionCacheCapacity = min(c.DescriptionCacheCapacity, fewStatements)
	// The driver quotes arguments itself in this mode, and refuses a session with other settings.
	if c.DefaultQueryExecMode == pgx.QueryExecModeSimpleProtocol {
		c.RuntimeParams["client_encoding"], c.RuntimeParams["standard_conforming_strings"] = "UTF8", "on"
	}
	c.OnNotice = noteWarning
	if c.RuntimeParams["application_name"] == "" {
		c.RuntimeParams["application_name"] = "anarchon"
	}
}

// several reports whether more than one host is named. One host may be tried with
// and without TLS.
func several(c *pgx.ConnConfig) bool {
	return slices.ContainsFunc(c.Fallbacks, func(f *pgconn.FallbackConfig) bool { return f.Host != c.Host || f.Port != c.Port })
}

// notReplicated marks a connection whose last commit did not wait for the
// standbys.
const notReplicated = "anarchon: not replicated"

// noteWarning looks for the warning that a commit stopped waiting for the
// synchronous standbys (it was cancelled, or the server is being stopped): it is
// there, and a failover may undo it. The name of the server's function tells it
// in any language.
func noteWarning(c *pgconn.PgConn, n *pgconn.Notice) {
	if n.Routine == "SyncRepWaitForLSN" {
		c.CustomData()[notReplicated] = n.Message
	}
}

// takeWarning returns and forgets what noteWarning noted.
func takeWarning(c *pgx.Conn) string {
	data := c.PgConn().CustomData()
	text, _ := data[notReplicated].(string)
	delete(data, notReplicated)
	return text
}
