package postgresstore

import (
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// proxyCodes are the codes of the errors that proxies generate. A proxy uses one code for nearly all
// of its errors, including a wrong login, so only the message shows whether waiting can help.
var proxyCodes = []string{
	"08P01", // protocol violation: PgBouncer
	"XX000", // internal error: Supavisor, which is Supabase's pooler, and Neon
	"08006", // connection failure: Supavisor
	"53000", // insufficient resources: an exceeded quota
}

// poolerFull matches the messages of a pooler that has no free connection.
var poolerFull = matchAny(
	// PgBouncer
	`no more connections allowed`,
	`client connections exceeded`,
	`query_wait_timeout`,

	// Supavisor
	`max (clients|client connections|pools count) reached`,
	`unable to check out \w+ from the pool`,

	// The server's messages, which a pooler quotes
	`too many (clients|connections)`,
	`remaining connection slots`,
)

// serverUnreachable matches the messages of a pooler that has lost its server or cannot connect to it.
var serverUnreachable = matchAny(
	// PgBouncer. A cached error may also be a wrong password or database, which must not match.
	`cached error: (connect failed|connect timeout|server DNS lookup failed)`,
	`server conn crashed`,
	`client_login_timeout \(server down\)`,

	// Older versions of PgBouncer quote no cause. For server_login_retry after the server has rejected
	// a login, a wrong login therefore looks like an outage.
	`pgbouncer cannot connect to server`,
	`server login has been failing, try again later`,

	// Supavisor, which also needs the server to look up a password
	`failed to connect to database`,
	`connection to database (closed|not available)`,
	`unable to establish connection to upstream database`,
	`too many failed attempts to connect to the database`,
	`failed to retrieve database credentials`,
	`auth_query secret check timed out`,

	// The server's messages during a start, recovery or shutdown, which a pooler quotes
	`the database system is `,
)

// loginRejected matches a pooler's messages for a wrong user or password.
var loginRejected = matchAny(`(SASL|password) authentication failed`)

// wakeFailure matches the messages with which Neon reports that it cannot start a suspended server.
var wakeFailure = matchAny(
	`couldn't connect to compute node`,
	`control plane request failed$`, // a longer message may report a wrong endpoint
	`endpoint is temporarily unavailable`,
	`failed to acquire permit`,
	`exceeded the .*quota`,
)

// matchAny returns an expression that matches any of the patterns, ignoring case.
func matchAny(patterns ...string) *regexp.Regexp {
	return regexp.MustCompile("(?i)" + strings.Join(patterns, "|"))
}

// isPoolerFull reports whether a pooler had no free connection for the client.
func isPoolerFull(err error) bool { return isProxyError(err, poolerFull) }

// isServerUnreachable reports whether a pooler could not reach its server.
func isServerUnreachable(err error) bool {
	return isProxyError(err, serverUnreachable) && !isProxyError(err, loginRejected)
}

// isWakeFailure reports whether a proxy could not start a suspended server.
func isWakeFailure(err error) bool { return isProxyError(err, wakeFailure) }

func isProxyError(err error, message *regexp.Regexp) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && slices.Contains(proxyCodes, e.Code) && message.MatchString(e.Message)
}
