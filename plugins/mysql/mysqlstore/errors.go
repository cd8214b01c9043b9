package mysqlstore

import (
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/backend"
	"github.com/anarchon-go/anarchon/storekit/record"
)

// undone are the errors by which a server says that a transaction was, or will be with its
// connection, undone, and that it may work the next time.
var undone = map[uint16]error{
	1020: record.ErrAgain, // MariaDB: a record was changed since the transaction began
	1062: record.ErrAgain, // another step wrote first what was missing
	1205: record.ErrHeld,  // this undoes a statement only
	1213: record.ErrAgain, // a deadlock; or, in a cluster, another node was faster
	3101: record.ErrAgain, // the same in a group
}

// remedies say what an error of the server means for the operator, and what to do. Each of
// these errors comes before a transaction is committed.
var remedies = map[uint16]string{
	1021: "the server's disk is full; make room",
	1040: "the server has no connection left; raise its max_connections, or lower poolSize",
	1044: "the user may not use that database; grant it, or name another in url",
	1045: "check user and password, and from which hosts the user may come",
	1049: "create the database, or name another in url",
	1064: "a parameter in url is none of the Go driver, and no variable of the server; leave it out",
	1114: "the server's disk is full, or the table has reached its limit; make room",
	1129: "too many connections from this host broke off; run FLUSH HOSTS, and raise max_connect_errors",
	1142: "grant the user SELECT, INSERT, UPDATE and DELETE on the table; anarchon store setup mysql prints how",
	1146: "the table is gone; restore it, or restart the plugin to make it anew",
	1193: "a parameter in url is none of the Go driver, and no variable of the server; leave it out",
	1203: "the user has no connection left; raise its max_user_connections, or lower poolSize",
	1205: "somebody held a job's row all the while; look for long transactions, and for backups that lock tables",
	1226: "the user has reached a limit that the server has for it; raise it",
	1290: "the server has become read-only; was there a failover? name all servers in url",
	1792: "transactions are read-only; look at transaction_read_only",
	1836: "the server has become read-only; was there a failover? name all servers in url",
	1410: "create the user first; where it may come from is part of its name, as in app@10.0.0.%",
	3159: "the server asks for TLS; set tls",
}

// explain says what was being done, and what an error means.
func explain(doing string, err error) error {
	if err == nil || backend.Classed(err) {
		return err
	}
	n, hint := uint16(0), ""
	if e := (*mysql.MySQLError)(nil); errors.As(err, &e) {
		n, hint = e.Number, remedies[e.Number]
		if n == 1180 && strings.Contains(e.Message, " 149 ") { // a deadlock as InnoDB tells it, when a group undid the transaction
			n = 1213
		}
	} else if errors.Is(err, errReadOnly) {
		hint = "it is a replica, or was made so; name the primary in url, or all servers"
	} else if disconnected(err) {
		hint = backend.Hint(io.EOF)
	} else {
		hint = backend.Hint(err)
	}
	if hint != "" {
		hint = "; " + hint
	}
	err = fmt.Errorf("mysql: %s: %w%s", doing, err, hint)
	switch {
	case undone[n] != nil:
		return fmt.Errorf("%w: %w", undone[n], err)
	case remedies[n] != "":
		return fmt.Errorf("%w: %w", store.ErrNotApplied, err)
	}
	return err
}

// explainStart is [explain] for an error at the start. It marks conditions that can end without a
// change of configuration as [store.ErrAway], so that StartWithoutStore waits for the server.
func explainStart(err error) error {
	switch {
	case backend.Classed(err):
		return err
	case errors.Is(err, errSeveralWriters):
		return backend.Invalid("%v", err)
	case hasNumber(err, 1044, 1045, 1049): // waiting does not correct a login or a database name
	case disconnected(err), demoted(err), hasNumber(err, 1053), // 1053: the server is shutting down
		errors.Is(err, errReadOnly), errors.Is(err, errNotPrimary), errors.Is(err, errRecordChanged):
		text := strings.TrimPrefix(explain("start", err).Error(), store.ErrNotApplied.Error()+": ")
		return fmt.Errorf("%w: %s", store.ErrAway, text)
	}
	return explain("start", err)
}

// disconnected reports whether the peer closed the connection. The driver replaces the network's
// error with its own, and does not export the error for a failed write during the handshake.
func disconnected(err error) bool {
	return errors.Is(err, mysql.ErrInvalidConn) || errors.Is(err, driver.ErrBadConn) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || strings.Contains(err.Error(), ": bad connection")
}

// hasNumber reports whether err is an error of the server with one of the numbers.
func hasNumber(err error, numbers ...uint16) bool {
	e, ok := errors.AsType[*mysql.MySQLError](err)
	return ok && slices.Contains(numbers, e.Number)
}

// demoted reports whether a server has become read-only, or is without its cluster.
func demoted(err error) bool { return hasNumber(err, 1036, 1047, 1290, 1792, 1836) }

// refusedLogin reports whether a running server refused a connection for lack of capacity or
// privileges. The server may still serve the connections that it has.
func refusedLogin(err error) bool {
	return hasNumber(err, 1040, 1041, 1044, 1045, 1129, 1130, 1135, 1203, 1226)
}

// tableUnavailable reports whether the table is missing, or the user lacks a privilege on it.
func tableUnavailable(err error) bool { return denied(err) || hasNumber(err, 1146) }

// denied reports whether a right is missing.
func denied(err error) bool { return hasNumber(err, 1044, 1142) }
