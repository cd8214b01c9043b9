package mysqlstore

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/anarchon-go/anarchon/plugins/internal/connsecurity"
)

// identity distinguishes servers. The UUID is not enough, because MariaDB has none and servers
// that were started from one image share it.
type identity struct {
	UUID     string `json:"uuid,omitempty"`
	ServerID string `json:"serverId"`
	Host     string `json:"host"` // the server's own host name and port
}

// identityOf returns the identity of the server that has the variables.
func identityOf(vars map[string]string) identity {
	return identity{UUID: vars["server_uuid"], ServerID: vars["server_id"], Host: vars["hostname"] + ":" + vars["port"]}
}

func (id identity) String() string { return id.Host + " (server_id " + id.ServerID + ")" }

// sameServer reports whether two members of one replication topology are the same server. It ignores
// the host name, which changes when a container is replaced.
func (id identity) sameServer(other identity) bool {
	return id.UUID == other.UUID && (id.UUID != "" || id.ServerID == other.ServerID)
}

// replication is whether a server applies changes from another server.
type replication int

const (
	// replicationUnknown is the state of MySQL for a user without REPLICATION CLIENT.
	replicationUnknown replication = iota
	replicationOff
	replicationOn
)

// host is a connection to one host of the url, and the state of the server behind it.
type host struct {
	addr string
	conn driverConn // nil if the connection failed
	err  error      // if not nil, the fields below are incomplete

	security connsecurity.Level
	id       identity
	vars     map[string]string // by lower-case name
	readOnly string            // the variable that makes the server read-only, or ""

	// Set by readRole.
	cluster     string // the cluster's UUID, if all of the cluster's nodes accept writes
	inGroup     bool   // the server is a member of a replication group
	replication replication
	noSource    bool          // the server is known to have no replication source configured
	record      primaryRecord // zero if the table has none
	recordText  string        // the record as stored
}

// readOnlyVariables each make a server unusable for writes. Aurora's readers set
// innodb_read_only, and tx_read_only is the name of transaction_read_only before MariaDB 11.1.
var readOnlyVariables = []string{"read_only", "innodb_read_only", "transaction_read_only", "tx_read_only"}

// isEnabled reports whether a variable's value means "on", for which MariaDB has several words.
func isEnabled(value string) bool { return value != "" && value != "0" && value != "OFF" }

var errReadOnly = errors.New("the server is read-only")

// writeError returns the reason why the host does not accept writes, or nil.
func (h *host) writeError() error {
	if h.err == nil && h.readOnly != "" {
		return fmt.Errorf("%s: %w (%s is on)", h.addr, errReadOnly, h.readOnly)
	}
	return h.err
}

// writer names what the host writes to. Two hosts with the same writer share their data.
func (h *host) writer() string {
	return cmp.Or(h.cluster, strings.TrimSpace(h.id.String()+" "+h.id.UUID))
}

func (h *host) close() {
	if h.conn != nil {
		h.conn.Close()
	}
}

// startSession sets up the session and reads the server's identity. It starts a transaction
// because a Galera node that has lost its cluster is not read-only, but refuses transactions.
func (h *host) startSession(ctx context.Context) error {
	h.vars = map[string]string{}
	names := append([]string{
		"server_uuid", "server_id", "hostname", "port", "version",
		"wsrep_on", "group_replication_group_name", "group_replication_single_primary_mode", tidbModeVariable,
	}, readOnlyVariables...)
	err := h.readVariables(ctx, sessionSQL+"; START TRANSACTION; ROLLBACK; SHOW SESSION VARIABLES", names)
	if err != nil {
		return err
	}

	h.id = identityOf(h.vars)
	for _, name := range readOnlyVariables {
		if isEnabled(h.vars[name]) {
			h.readOnly = cmp.Or(h.readOnly, name)
		}
	}

	switch {
	case h.readOnly != "": // the backend does not use this server
	case isTiDB(h.vars) && h.vars[tidbModeVariable] != pessimistic:
		_, err = h.conn.ExecContext(ctx, "SET "+tidbModeVariable+" = '"+pessimistic+"'", nil)

	// After a failover, the next node must have applied everything that the previous node wrote.
	case h.vars["wsrep_on"] == "ON": // Galera; 7 makes both reads and writes wait
		_, err = h.conn.ExecContext(ctx, "SET wsrep_sync_wait = 7", nil)
	case h.vars["group_replication_group_name"] != "":
		_, err = h.conn.ExecContext(ctx, "SET group_replication_consistency = 'BEFORE'", nil)
	}
	return err
}

// readRole reads the server's replication state and the table's primary record. It uses
// privileges beyond those on the table if the user has them, but needs none.
func (h *host) readRole(ctx context.Context, table string) error {
	if err := h.readVariables(ctx, "SHOW GLOBAL STATUS", []string{"wsrep_cluster_state_uuid", "slaves_running"}); err != nil {
		return err
	}
	if h.vars["wsrep_on"] == "ON" {
		h.cluster = h.vars["wsrep_cluster_state_uuid"]
	}

	if err := h.readGroup(ctx); err != nil {
		return err
	}
	if err := h.readReplication(ctx); err != nil {
		return err
	}
	return h.readRecord(ctx, table)
}

func (h *host) readGroup(ctx context.Context) error {
	name := h.vars["group_replication_group_name"]
	if name == "" {
		return nil
	}

	online, err := h.query(ctx, "SELECT 1 FROM performance_schema.replication_group_members "+
		"WHERE MEMBER_ID = @@server_uuid AND MEMBER_STATE = 'ONLINE'")
	if err != nil && !denied(err) {
		return err
	}

	h.inGroup = len(online) > 0 || denied(err)
	if h.inGroup && h.vars["group_replication_single_primary_mode"] == "OFF" {
		h.cluster = name
	}
	return nil
}

// readReplication checks the applier threads, which keep running while the source is down.
func (h *host) readReplication(ctx context.Context) error {
	h.replication = replicationOff
	if running, isMariaDB := h.vars["slaves_running"]; isMariaDB {
		if running != "0" {
			h.replication = replicationOn
		}
		return nil
	}

	channels, err := h.query(ctx, "SHOW REPLICA STATUS")
	if hasNumber(err, codeNeedsGlobalPrivilege, codeSyntax) { // MySQL before 8.0.22 lacks the statement
		h.replication = replicationUnknown
		return nil
	}

	h.noSource = err == nil && len(channels) == 0
	for _, channel := range channels {
		if channel["Replica_SQL_Running"] == "Yes" && !strings.HasPrefix(channel["Channel_Name"], "group_replication_") {
			h.replication = replicationOn
		}
	}
	return err
}

// readVariables adds the named rows of a SHOW statement to h.vars.
func (h *host) readVariables(ctx context.Context, show string, names []string) error {
	rows, err := h.query(ctx, show+" WHERE Variable_name IN ('"+strings.Join(names, "','")+"')")
	for _, row := range rows {
		h.vars[strings.ToLower(row["Variable_name"])] = row["Value"]
	}
	return err
}

// query returns the text columns of a result, by column name.
func (h *host) query(ctx context.Context, query string) ([]map[string]string, error) {
	rows, err := h.conn.QueryContext(ctx, query, nil)
	if err != nil {
		return nil, err
	}
	defer rows.Close()

	var all []map[string]string
	columns := rows.Columns()
	values := make([]driver.Value, len(columns))
	for {
		if err := rows.Next(values); err == io.EOF {
			return all, nil
		} else if err != nil {
			return nil, err
		}

		row := map[string]string{}
		for i, name := range columns {
			text, _ := values[i].([]byte)
			row[name] = string(text)
		}
		all = append(all, row)
	}
}
