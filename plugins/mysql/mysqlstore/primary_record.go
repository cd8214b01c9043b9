package mysqlstore

import (
	"context"
	"crypto/rand"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// primaryKey is the key of the primary record. No key of package record equals it.
const primaryKey = "primary"

// primaryRecord is a row of the table that names the server to which instances write. Only urls
// with several hosts use it. Replication copies the row, so the row shows which servers hold
// copies of one table, and which copy has missed a failover.
type primaryRecord struct {
	Lineage    string `json:"lineage"`    // random; the same in all copies of the table
	Generation int    `json:"generation"` // increases whenever Writer changes
	Writer     string `json:"writer"`     // see [host.writer]
	UUID       string `json:"uuid,omitempty"`
	// Replicates is true if the writer replicates, as in a circular pair.
	Replicates bool `json:"replicates,omitempty"`
	// Standbys are the servers that were read-only when they were last seen beside this writer.
	// A standby that accepts writes later has been promoted.
	Standbys []identity `json:"standbys,omitempty"`
	// Writable are the other servers that accepted writes at the last check and did not show whether
	// they replicate. A server that is listed in its own copy of the row did replicate.
	Writable []identity `json:"writable,omitempty"`

	// The remaining fields are observations of this process, and are not stored.

	addr string // the writer's address in the url
	// unpromoted are the servers that accepted writes without replicating while the writer was
	// in use. They look promoted, but lack the writer's latest changes.
	unpromoted []identity
}

var errRecordChanged = errors.New("another instance concurrently changed the row that records which server is the primary")

// names reports whether h is the record's writer, possibly under a new host name.
func (r primaryRecord) names(h *host) bool {
	if h.id.UUID != "" {
		return r.Writer == h.writer() || r.UUID == h.id.UUID
	}
	return r.Writer == h.writer() || strings.HasSuffix(r.Writer, identity{ServerID: h.id.ServerID}.String())
}

// copies returns the records of one lineage, from the tables of hosts and from known.
func copies(lineage string, hosts []*host, known primaryRecord) []primaryRecord {
	all := []primaryRecord{known}
	for _, h := range hosts {
		all = append(all, h.record)
	}
	return slices.DeleteFunc(all, func(r primaryRecord) bool { return r.Lineage != lineage })
}

// newestRecord returns the newest copy of h's record. If h has none, known takes its place.
func newestRecord(h *host, hosts []*host, known primaryRecord) primaryRecord {
	newest := h.record
	if newest.Lineage == "" {
		newest = known
	}

	for _, r := range copies(newest.Lineage, hosts, known) {
		if r.Generation > newest.Generation {
			newest = r
		}
	}
	return newest
}

// nextRecord returns the record that makes h the primary among hosts. Its generation exceeds that
// of every copy that names another writer.
func nextRecord(h *host, hosts []*host, known primaryRecord) primaryRecord {
	r := newestRecord(h, hosts, known)
	if r.Lineage == "" {
		r.Lineage = rand.Text()
		r.Generation = 1
	}
	for _, other := range copies(r.Lineage, hosts, known) {
		if other.Writer != h.writer() {
			r.Generation = max(r.Generation, other.Generation+1)
		}
	}

	r.Writer = h.writer()
	r.UUID = h.id.UUID
	r.Replicates = h.replication == replicationOn
	r.addr = h.addr
	r.unpromoted = withoutReadOnly(known.unpromoted, hosts)
	r.Standbys = slices.Clone(r.Standbys)
	r.Writable = nil

	for _, other := range hosts {
		if other.writeError() != nil {
			continue
		}
		r.Standbys = slices.DeleteFunc(r.Standbys, other.id.sameServer)
		if other.writer() == h.writer() {
			continue
		}

		if other.replication == replicationUnknown {
			r.Writable = append(r.Writable, other.id)
		}
		if other.replication == replicationOff && !slices.Contains(r.unpromoted, other.id) {
			r.unpromoted = append(r.unpromoted, other.id)
		}
	}

	for _, other := range hosts {
		if other.err == nil && other.readOnly != "" && !slices.Contains(r.Standbys, other.id) {
			r.Standbys = append(r.Standbys, other.id)
		}
	}
	r.Standbys = r.Standbys[max(0, len(r.Standbys)-maxStandbys):]

	if h.cluster != "" {
		// Every node must compute the same record.
		r.UUID = ""
		r.Replicates = false
		r.Standbys = nil
	}
	return r
}

// withoutReadOnly returns a copy of ids without the servers that are read-only among hosts.
func withoutReadOnly(ids []identity, hosts []*host) []identity {
	return slices.DeleteFunc(slices.Clone(ids), func(id identity) bool {
		return slices.ContainsFunc(hosts, func(h *host) bool { return h.err == nil && h.id == id && h.readOnly != "" })
	})
}

// maxStandbys bounds the record where replicas are replaced regularly. The oldest are dropped.
const maxStandbys = 64

// readRecord reads the primary record. A table that is missing or not readable has none.
func (h *host) readRecord(ctx context.Context, table string) error {
	rows, err := h.query(ctx, "SELECT data FROM "+table+" WHERE k = '"+primaryKey+"'")
	if len(rows) == 0 {
		if tableUnavailable(err) {
			return nil
		}
		return err
	}

	h.recordText = rows[0]["data"]
	if err := json.Unmarshal([]byte(h.recordText), &h.record); err != nil {
		return fmt.Errorf("the row %q of table %s is damaged: %v; delete the row", primaryKey, table, err)
	}
	return nil
}

// writeRecord replaces the record that readRecord found, or returns errRecordChanged.
func (h *host) writeRecord(ctx context.Context, table string, r primaryRecord) error {
	text, err := json.Marshal(r)
	if err != nil || string(text) == h.recordText {
		return err
	}

	query := "INSERT INTO " + table + " (k, data) VALUES ('" + primaryKey + "', ?)"
	args := []driver.NamedValue{{Ordinal: 1, Value: string(text)}}
	if h.recordText != "" {
		query = "UPDATE " + table + " SET data = ? WHERE k = '" + primaryKey + "' AND data = ?"
		args = append(args, driver.NamedValue{Ordinal: 2, Value: h.recordText})
	}

	result, err := h.conn.ExecContext(ctx, query, args)
	if hasNumber(err, codeRowChanged, codeDuplicateKey, codeDeadlock, codeGroupConflict) {
		return errRecordChanged
	} else if err != nil {
		return err
	}
	if n, _ := result.RowsAffected(); n == 0 {
		return errRecordChanged
	}

	h.record = r
	return nil
}
