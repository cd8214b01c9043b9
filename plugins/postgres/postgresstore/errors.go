package postgresstore

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// SQLSTATEs that this package looks at; those of class Z are its own.
const (
	wrongIsolation = "ZA001"
	readOnly       = "25006"
	noPrivilege    = "42501"
	noFunction     = "42883"
	noColumn       = "42703"
)

// sqlState returns the SQLSTATE of a server's error, empty if it is none.
func sqlState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

// errs makes the errors of calls: an error that the server tells and survives means that the
// transaction was rolled back, and so does one from before anything was sent. All else is
// open: the commit may have happened, and its answer was lost.
var errs = backend.Errors{Backend: "postgres", Hint: remedy, Sure: func(err error) bool {
	var e *pgconn.PgError
	return errors.As(err, &e) && rolledBack(e) || pgconn.SafeToRetry(err)
}}

// connectError classifies the failure of a first connection. The driver joins the errors of all
// its attempts, so a closed connection counts only if no attempt got a reason from a server.
func connectError(err error) error {
	switch {
	case errors.Is(err, context.DeadlineExceeded) || pgconn.Timeout(err):
		err = fmt.Errorf("%w; nothing answered in time: check host, port and firewalls, or raise connectTimeout", err)
	case sqlState(err) == "" && backend.ConnectionClosed(err):
		return fmt.Errorf("%w: postgres: connect: %w: the connection was closed before the login; the server may still be starting behind a proxy", store.ErrAway, err)
	}
	return errs.NotApplied("connect", err)
}

// rolledBack reports whether an error proves that its transaction was rolled
// back. One that ends the connection does not: it may come right after the
// commit, and a pooler makes one of its own when it lost the server.
func rolledBack(e *pgconn.PgError) bool {
	const connectionException, completionUnknown = "08", "40003"
	return e.SeverityUnlocalized == "ERROR" && !strings.HasPrefix(e.Code, connectionException) && e.Code != completionUnknown
}

// concernsItem reports whether an error that rolled a batch back is likely to be
// of one item's data, so that the others may do better without it.
func concernsItem(err error) bool {
	classes := []string{
		"22", // data exception
		"23", // integrity constraint: a check that somebody added
		"54", // limit exceeded
		"P0", // raised by PL/pgSQL: a trigger
		"XX", // internal: a damaged page or index
	}
	code := sqlState(err)
	return errors.Is(err, store.ErrNotApplied) && len(code) >= 2 && slices.Contains(classes, code[:2])
}

// remedies say what an SQLSTATE means for the operator, and what to do.
var remedies = map[string]string{
	"0A000": "the tables were changed while a statement was prepared; the next call prepares it anew",
	"25006": "the server is read-only, a standby perhaps; name the primary in the url, or all servers",
	"26000": "a pooler mixes up prepared statements; set max_prepared_statements in PgBouncer (1.21 or newer), or default_query_exec_mode=exec in the url",
	"42P05": "a pooler mixes up prepared statements; set max_prepared_statements in PgBouncer (1.21 or newer), or default_query_exec_mode=exec in the url",
	"28000": "the server does not admit this role from here; look at its pg_hba.conf and at sslMode",
	"28P01": "check user and password",
	"3D000": "create the database, or name another in the url",
	"3F000": "the schema is gone; restart the plugin to set it up, or restore it",
	"42501": "grant the role what is missing; anarchon store setup postgres prints all that it needs",
	"42883": "a function is gone; was the schema restored half? restart the plugin to find out",
	"42704": "leave it out of the url, or spell it as the server does: what is no parameter of a connection is a setting of the server",
	"42P01": "a table is gone; was the schema restored half? restart the plugin to find out",
	"53100": "the server's disk is full; free space",
	"53300": "the server has no connection left; raise its max_connections, lower poolSize and heartbeatPoolSize, or put PgBouncer between",
	"55P03": "somebody held a job's row all the while; look for long transactions, or raise lock_timeout",
	"57014": "the server's statement_timeout cut it, or somebody cancelled it; look for long transactions, or raise statement_timeout",
	"57P03": "the server is starting or stopping; try again",
	"XX001": "a page is damaged; see the server's log, and restore a backup",
	"XX002": "an index is damaged; see the server's log, and REINDEX",
	"08P01": "the pooler lost the server, or does not know a parameter; see its log",
	"40001": "another transaction was faster; try again",
	"40P01": "transactions waited for each other in a circle; do others write the plugin's tables? try again",
}

func remedy(err error) string {
	var e *pgconn.PgError
	switch {
	// PgBouncer has one code for all that it does not like.
	case errors.As(err, &e) && strings.Contains(e.Message, "no more connections allowed"):
		return "the pooler has as many clients as it takes: raise its max_client_conn, or lower poolSize and heartbeatPoolSize"
	case e != nil && e.Code == "42704" && strings.HasPrefix(e.Message, "role "):
		return "create it first" // the same code as a parameter that is not known
	case e != nil:
		return remedies[e.Code]
	case strings.Contains(err.Error(), "read only connection"): // the driver's words
		return "of the url's hosts none that answered can write; name the primary too"
	case errors.Is(err, syscall.ENOENT):
		return "no server has its socket there: give url, such as postgres://user@host/database, or hand on PGHOST"
	case errors.As(err, new(x509.UnknownAuthorityError)):
		return "the server's certificate is signed by nobody known here; name the signer's certificate by sslRootCert"
	}
	return ""
}
