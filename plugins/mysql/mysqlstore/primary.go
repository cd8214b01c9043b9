package mysqlstore

import (
	"context"
	"crypto/rand"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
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
	// Replicates is true if the writer was accepted although it replicates, as in a circular pair.
	Replicates bool `json:"replicates,omitempty"`
	// Standbys are the servers that were read-only when they were last seen beside this writer.
	// A standby that accepts writes later has been promoted.
	Standbys []identity `json:"standbys,omitempty"`

	// The remaining fields are observations of this process, and are not stored.

	addr string // the writer's address in the url
	// unpromoted are the servers that accepted writes without replicating while the writer was
	// in use. They look promoted, but lack the writer's latest changes.
	unpromoted []identity
}

var (
	errNotPrimary     = errors.New("the server accepts writes but is not known to be the primary")
	errSeveralWriters = errors.New("several hosts of the url accept writes and are not one cluster")
	errRecordChanged  = errors.New("another instance concurrently changed the row that records which server is the primary")
)

// isRecordedPrimary reports whether h is the writer that its own record names, in an unchanged role.
func (h *host) isRecordedPrimary() bool {
	return h.record.Writer == h.writer() && (h.replication != replicationOn || h.record.Replicates || h.cluster != "")
}

// choosePrimary returns the host to write to. The record known is the one that this process last
// used, and is zero at the start.
func choosePrimary(hosts []*host, known primaryRecord) (*host, error) {
	if known.Writer == "" {
		if err := checkSingleWriter(hosts); err != nil {
			return nil, err
		}
	}
	var eligible []*host
	var errs []error
	for _, h := range hosts {
		if err := h.writeError(); err != nil {
			errs = append(errs, withHint(err))
		} else if reason := rejectPrimary(h, hosts, known); reason != "" {
			errs = append(errs, fmt.Errorf("%s: %w: %s", h.addr, errNotPrimary, reason))
		} else {
			eligible = append(eligible, h)
		}
	}
	if len(eligible) == 0 {
		return nil, hostErrors{errors.Join(errs...)}
	}
	// Follow a failover that another instance has recorded, and otherwise stay with the writer.
	for _, h := range eligible {
		if h.isRecordedPrimary() && h.record.Generation > known.Generation {
			return h, nil
		}
	}
	for _, h := range eligible {
		if h.writer() == known.Writer {
			return h, nil
		}
	}
	return eligible[0], checkSingleWriter(eligible)
}

// checkSingleWriter returns an error if two hosts accept writes without sharing their data.
func checkSingleWriter(hosts []*host) error {
	var first *host
	for _, h := range hosts {
		switch {
		case h.writeError() != nil:
		case first == nil:
			first = h
		case h.writer() != first.writer():
			return fmt.Errorf("%w: %s and %s; instances that use different hosts would run the same slots; %s",
				errSeveralWriters, first.addr, h.addr, severalWritersRemedy(first, h))
		}
	}
	return nil
}

// severalWritersRemedy returns advice for two hosts that both accept writes. It names the host to
// make read-only only if the hosts' state shows which of them is not the primary.
func severalWritersRemedy(a, b *host) string {
	const ifUnrelated = "if the servers are unrelated, remove one of them from url"
	if a.record.Lineage != "" && b.record.Lineage != "" && a.record.Lineage != b.record.Lineage {
		return "their tables are not copies of each other, so remove from url the host that this service should not use"
	}
	for _, pair := range [][2]*host{{a, b}, {b, a}} {
		h, other := pair[0], pair[1]
		if h.record.Lineage != "" && h.record.Generation < other.record.Generation && other.isRecordedPrimary() {
			return fmt.Sprintf("%s has missed a failover to %s: set read_only = ON on %[1]s", h.addr, other.addr)
		}
		if h.replication == replicationOn && other.replication == replicationOff && !h.isRecordedPrimary() {
			return fmt.Sprintf("%s is a replica: set read_only = ON on %[1]s; %s", h.addr, ifUnrelated)
		}
	}
	return "if one is a replica or a former primary of the other, set read_only = ON on that host; " + ifUnrelated
}

// rejectPrimary returns the reason why h, which accepts writes, must not be written to, or "".
func rejectPrimary(h *host, hosts []*host, known primaryRecord) string {
	if known.Writer != "" && known.Writer != h.writer() {
		if h.record.Lineage != known.Lineage {
			return "its table is not a copy of the table in use; remove the host from url, or restart all instances to move to it"
		}
		if h.record.Generation < known.Generation {
			return "it has missed a failover; make it a read-only replica of the current primary"
		}
	}
	if h.isRecordedPrimary() {
		return ""
	}
	if h.writer() != known.Writer && h.cluster == "" && !h.inGroup {
		if slices.Contains(known.unpromoted, h.id) && !h.noSource {
			return "it accepted writes without replicating while the primary was in use; only if the primary is permanently gone, promote this host: set read_only = ON on it for 30 s, or restart all instances"
		}
		for _, other := range hosts {
			if refusedLogin(other.err) && (known.addr == "" || known.addr == other.addr) {
				return other.addr + " refuses connections but is running, and may still be the primary"
			}
		}
	}
	if h.replication == replicationOff {
		return ""
	}
	othersReadOnly, othersReplicate, recordedInURL := true, true, false
	for _, other := range hosts {
		if other.err != nil || other.writer() != h.writer() {
			othersReadOnly = othersReadOnly && other.err == nil && other.readOnly != ""
			othersReplicate = othersReplicate && other.replication == replicationOn
			recordedInURL = recordedInURL || other.err == nil && other.writer() == h.record.Writer
		}
	}
	if h.replication == replicationOn {
		if othersReadOnly && othersReplicate && (recordedInURL || h.record.Writer == "") {
			return "" // the active server of a circular pair
		}
		if h.record.Replicates && slices.Contains(h.record.Standbys, h.id) {
			return "" // the passive server of a circular pair has been made writable
		}
		return "it is a replica; set read_only = ON on it, or, only if the primary is permanently gone, stop its replication to promote it"
	}
	switch {
	case h.inGroup, h.cluster != "", slices.Contains(h.record.Standbys, h.id), h.record.Writer == "" && slices.Contains(known.Standbys, h.id): // elected or promoted
	case h.id.UUID != "" && h.id.UUID == h.record.UUID: // the primary under a new host name
	case othersReadOnly && !recordedInURL: // a new or restored table
	default:
		return "it may be a replica; grant the user REPLICATION CLIENT so that the plugin can check, or name only the primary in url"
	}
	return ""
}

// nextRecord returns the record that makes h the primary among hosts.
func nextRecord(h *host, hosts []*host, known primaryRecord) primaryRecord {
	r := h.record
	if r.Lineage == "" {
		r = known // not zero if the row was deleted
	}
	if r.Lineage == "" {
		r.Lineage = rand.Text()
	}
	if r.Writer != h.writer() {
		r.Generation++
	}
	r.Writer, r.Replicates = h.writer(), h.cluster == "" && h.replication == replicationOn
	r.addr, r.unpromoted = h.addr, withoutReadOnly(known.unpromoted, hosts)
	for _, other := range hosts {
		if other.writeError() == nil && other.replication == replicationOff && other.writer() != h.writer() && !slices.Contains(r.unpromoted, other.id) {
			r.unpromoted = append(r.unpromoted, other.id)
		}
	}
	if h.cluster != "" {
		r.UUID, r.Standbys = "", nil // every node must compute the same record
		return r
	}
	r.UUID, r.Standbys = h.id.UUID, slices.Clone(r.Standbys)
	for _, other := range hosts {
		switch {
		case other.err != nil:
		case other.readOnly == "":
			r.Standbys = slices.DeleteFunc(r.Standbys, func(id identity) bool { return id == other.id })
		case !slices.Contains(r.Standbys, other.id):
			r.Standbys = append(r.Standbys, other.id)
		}
	}
	r.Standbys = r.Standbys[max(0, len(r.Standbys)-maxStandbys):]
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
	if hasNumber(err, 1020, 1062, 1213, 3101) {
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
