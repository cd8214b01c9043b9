package mysqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/anarchon-go/anarchon/storekit/backend"
)

// This file prepares a connection that is borrowed from the service's pool. Each call reads the
// session's variables, sets those that the backend relies on, and restores them afterwards.

// borrowedVariables are the settings of [sessionSQL], as session variables. No server has all of
// them. The character set of the connection follows from its collation.
var borrowedVariables = map[string]string{
	"character_set_client":              "utf8mb4",
	"character_set_results":             "utf8mb4",
	"collation_connection":              "utf8mb4_general_ci",
	"transaction_isolation":             "READ-COMMITTED",
	"tx_isolation":                      "READ-COMMITTED",
	"completion_type":                   "NO_CHAIN",
	"sql_mode":                          "STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION",
	"sql_select_limit":                  "18446744073709551615",
	"sql_safe_updates":                  "0",
	"sql_big_selects":                   "1",
	"innodb_lock_wait_timeout":          "1",
	"lock_wait_timeout":                 "5",
	"net_read_timeout":                  "2",
	"net_write_timeout":                 "2",
	"idle_transaction_timeout":          "0",
	"idle_readonly_transaction_timeout": "0",
	"idle_write_transaction_timeout":    "0",
}

// observedVariables are read from every borrowed connection, in addition to those that are set.
var observedVariables = slices.Concat(
	[]string{"autocommit", "wait_timeout", "server_uuid", "server_id", "hostname", "port"},
	readOnlyVariables,
)

// sessionProfile lists the variables that apply to one kind of server.
type sessionProfile struct {
	want   map[string]string // the values to set
	read   []string          // the names in want, and the observedVariables that the server has
	server identity          // the server from which the profile was read
}

// newSessionProfile returns the profile for a server with the given variables.
func newSessionProfile(has map[string]string) sessionProfile {
	want := maps.Clone(borrowedVariables)
	switch { // as in host.startSession
	case isTiDB(has):
		want[tidbModeVariable] = pessimistic
	case isEnabled(has["wsrep_on"]):
		want["wsrep_sync_wait"] = "7" // Galera: catch up before reads and writes
	case has["group_replication_group_name"] != "":
		want["group_replication_consistency"] = "BEFORE"
	}

	lacks := func(name string) bool {
		_, ok := has[name]
		return !ok
	}
	maps.DeleteFunc(want, func(name, _ string) bool { return lacks(name) })

	read := slices.Concat(slices.Sorted(maps.Keys(want)), observedVariables)
	return sessionProfile{want: want, read: slices.DeleteFunc(read, lacks), server: identityOf(has)}
}

// statements returns the SQL that sets the profile's values, and the SQL that restores the values
// in found. The latter also undoes the wait_timeout of [begin].
func (p sessionProfile) statements(found map[string]sql.NullString) (set, restore string) {
	var sets, restores []string
	for _, name := range p.read {
		want, isSet := p.want[name]
		if name == tidbModeVariable && found[name].String == pessimistic {
			continue
		}
		if isSet {
			sets = append(sets, assignment(name, sql.NullString{String: want, Valid: true}))
		}
		if isSet || name == "wait_timeout" {
			restores = append(restores, assignment(name, found[name]))
		}
	}
	return "SET " + strings.Join(sets, ", "), "SET " + strings.Join(restores, ", ")
}

// assignment formats one item of a SET statement. The values are numbers and names that the server
// defines, so they need no escaping.
func assignment(name string, value sql.NullString) string {
	literal := "'" + value.String + "'"
	if !value.Valid {
		literal = "NULL"
	} else if _, err := strconv.ParseUint(value.String, 10, 64); err == nil {
		literal = value.String
	}
	return "SESSION " + name + " = " + literal
}

// readDatabase records the pool's database.
func (t *borrowedTable) readDatabase(ctx context.Context) error {
	err := t.use(ctx, func(conn *sql.Conn) error {
		return conn.QueryRowContext(ctx, "SELECT COALESCE(DATABASE(), '') LIMIT 1").Scan(&t.database)
	})
	if err != nil {
		return err
	}
	if t.database == "" {
		return backend.Invalid("mysql: the pool selects no database; add the database to its DSN, as in user@tcp(host)/database")
	}
	return nil
}

// loadProfile returns the cached profile, or else reads which variables conn's server has.
func (t *borrowedTable) loadProfile(ctx context.Context, conn *sql.Conn) (*sessionProfile, error) {
	if p := t.profile.Load(); p != nil {
		return p, nil
	}
	return t.readProfile(ctx, conn)
}

// readProfile reads which variables conn's server has, and caches the profile.
func (t *borrowedTable) readProfile(ctx context.Context, conn *sql.Conn) (*sessionProfile, error) {
	// One query per name, because sql_select_limit may truncate a longer result.
	has := map[string]string{}
	cluster := []string{"wsrep_on", "wsrep_sync_wait", "group_replication_group_name", "group_replication_consistency", "version", tidbModeVariable}
	for _, name := range slices.Concat(slices.Collect(maps.Keys(borrowedVariables)), observedVariables, cluster) {
		var value sql.NullString
		err := conn.QueryRowContext(ctx, "SELECT @@"+name+" LIMIT 1").Scan(&value)
		switch {
		case err == nil:
			has[name] = value.String
		case !hasNumber(err, codeUnknownVariable):
			return nil, err
		}
	}

	t.connector.recordLocking(has)
	p := newSessionProfile(has)
	t.profile.Store(&p)
	return &p, nil
}

// unusableSession explains why the state in which the service keeps a connection is not usable.
type unusableSession string

func (e unusableSession) Error() string { return string(e) }

func isUnusableSession(err error) bool { return errors.As(err, new(unusableSession)) }

// borrow checks conn and applies the profile. The caller must call release, which restores the
// service's session settings.
func (t *borrowedTable) borrow(ctx context.Context, conn *sql.Conn) (release func(), err error) {
	restore, err := t.prepareSession(ctx, conn)
	if err != nil {
		if !isUnusableSession(err) { // the session may be half set up, or its server read-only
			discard(conn)
		}
		return nil, err
	}
	return func() { execOrDiscard(ctx, conn, restore) }, nil
}

func (t *borrowedTable) prepareSession(ctx context.Context, conn *sql.Conn) (restore string, err error) {
	profile, err := t.loadProfile(ctx, conn)
	if err != nil {
		return "", err
	}

	found, err := t.readSession(ctx, conn, profile)
	if hasNumber(err, codeUnknownVariable) { // the pool now leads to a server that lacks a variable
		t.profile.Store(nil)
	}
	if err != nil {
		return "", err
	}

	// Another server can be another product. The nodes of a TiDB or Galera cluster, between which a
	// load balancer may alternate, share one profile.
	id := sessionIdentity(found)
	if id != profile.server && !t.connector.avoidsSkipLocked.Load() {
		if profile, err = t.readProfile(ctx, conn); err != nil {
			return "", err
		}
		if found, err = t.readSession(ctx, conn, profile); err != nil {
			return "", err
		}
	}

	if found["autocommit"].String != "1" {
		return "", unusableSession("autocommit is off on the pool's connections, " +
			"so they can hold open transactions of the service: add autocommit=1 to the DSN")
	}
	for _, name := range readOnlyVariables {
		if isEnabled(found[name].String) {
			return "", fmt.Errorf("%w (%s is on)", errReadOnly, name)
		}
	}

	// This statement fails inside a transaction, which START TRANSACTION would silently commit.
	_, err = conn.ExecContext(ctx, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
	if hasNumber(err, codeInTransaction) {
		return "", unusableSession("a connection was returned to the pool inside a transaction: " +
			"start the service's transactions with BeginTx, not with Exec")
	}
	if err != nil {
		return "", err
	}

	t.connector.logServerChange(&host{addr: "the service's pool", id: id})

	set, restore := profile.statements(found)
	_, err = conn.ExecContext(ctx, set)
	return restore, err
}

// sessionIdentity is [identityOf] for the result of readSession.
func sessionIdentity(found map[string]sql.NullString) identity {
	vars := make(map[string]string, len(found))
	for name, value := range found {
		vars[name] = value.String
	}
	return identityOf(vars)
}

// readSession returns the current values of the profile's variables, and checks the database.
func (t *borrowedTable) readSession(ctx context.Context, conn *sql.Conn, profile *sessionProfile) (map[string]sql.NullString, error) {
	var database sql.NullString
	values := make([]sql.NullString, len(profile.read))
	row := []any{&database}
	for i := range values {
		row = append(row, &values[i])
	}

	query := "SELECT DATABASE(), @@" + strings.Join(profile.read, ", @@") + " LIMIT 1"
	if err := conn.QueryRowContext(ctx, query).Scan(row...); err != nil {
		return nil, err
	}
	if database.String != t.database {
		return nil, unusableSession(fmt.Sprintf("a connection of the pool uses database %q instead of %q: "+
			"do not run USE on the pool's connections", database.String, t.database))
	}

	found := make(map[string]sql.NullString, len(values))
	for i, name := range profile.read {
		found[name] = values[i]
	}
	return found, nil
}
