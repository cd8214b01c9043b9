package mysqlstore

import (
	"errors"
	"fmt"
	"slices"
)

// This file decides which host of a url is the primary. It uses the state of each host, and the
// primaryRecord in each host's table, which names the server that instances last wrote to: the
// recorded writer.

var (
	errNotPrimary     = errors.New("the server accepts writes but is not known to be the primary")
	errSeveralWriters = errors.New("several hosts of the url accept writes and are not one cluster")
)

// choosePrimary returns the host to write to: the only host that accepts writes, or the recorded
// writer among several, unless [rejectPrimary] has an objection.
//
// The record known is the one that this process last used, and is zero at the start. It counts only
// while a host does not respond, so that otherwise a running and a new process choose alike.
func choosePrimary(hosts []*host, known primaryRecord) (*host, error) {
	if allRespond(hosts) {
		known = primaryRecord{}
	}

	candidates := hosts
	if err := checkSingleWriter(hosts); err != nil {
		candidates = slices.DeleteFunc(slices.Clone(hosts), func(h *host) bool {
			return h.writeError() != nil || !isRecordedWriter(h, hosts, known) || mayBeDemoted(h, hosts)
		})
		if len(candidates) == 0 || checkSingleWriter(candidates) != nil {
			return nil, err
		}
	}

	var errs []error
	for _, h := range candidates {
		if err := h.writeError(); err != nil {
			errs = append(errs, withHint(err))
		} else if reason := rejectPrimary(h, hosts, known); reason != "" {
			errs = append(errs, fmt.Errorf("%s: %w: %s", h.addr, errNotPrimary, reason))
		} else {
			return h, nil
		}
	}
	return nil, hostErrors{errors.Join(errs...)}
}

// rejectPrimary returns the reason why h, which accepts writes, must not be written to, or "". If
// all hosts respond, the only reason is that h is or may be a replica. Otherwise the primary may be
// the host that does not respond, so h must be the recorded writer or have been promoted.
func rejectPrimary(h *host, hosts []*host, known primaryRecord) string {
	const remedy = "; restore the other hosts, or remove from url those that are permanently gone"
	record := newestRecord(h, hosts, known)
	elected := h.cluster != "" || h.inGroup
	wasStandby := slices.ContainsFunc(record.Standbys, h.id.sameServer)
	wasWritableReplica := slices.ContainsFunc(h.record.Writable, h.id.sameServer) && slices.ContainsFunc(hosts, record.names)
	wasUnpromoted := record.Writer != h.writer() && slices.Contains(known.unpromoted, h.id)

	allReplicate := !slices.ContainsFunc(hosts, func(other *host) bool {
		return other.err != nil || other.replication != replicationOn
	})
	wasCircular := record.Replicates && wasStandby
	circular := wasCircular || allReplicate

	primaryMayRun := slices.ContainsFunc(hosts, func(other *host) bool {
		return refusedLogin(other.err) && (known.addr == "" || known.addr == other.addr)
	})

	switch {
	case known.Writer != "" && known.Writer != h.writer() && known.Lineage != h.record.Lineage:
		return "its table is not a copy of the table in use" + remedy
	case !allRespond(hosts) && h.record.Generation < record.Generation && !record.names(h):
		return "it has missed a failover; set read_only = ON on it, " +
			"and save any writes that the current primary lacks before you rebuild it as a replica"
	case wasUnpromoted && !elected && !h.noSource:
		return "it accepted writes without replicating while the primary was in use" + remedy
	case isRecordedWriter(h, hosts, known):
		return ""
	case h.replication == replicationOn && !circular:
		return "it is a replica; set read_only = ON on it, " +
			"or, only if the primary is permanently gone, let it apply its relay log, and then stop its replication to promote it"
	case h.replication == replicationUnknown && wasWritableReplica && !elected:
		return "it may be a replica, because it accepted writes while it replicated from the primary; " +
			"set read_only = ON on it, " +
			"or, if it has been promoted, grant the user REPLICATION CLIENT or remove the former primary from url"
	case allRespond(hosts):
		return ""
	case elected:
		return ""
	case primaryMayRun:
		return "a host that refuses connections is running, and may still be the primary" + remedy
	case h.replication == replicationUnknown && record.Writer == "":
		return "it may be a replica, because a host does not respond and no primary is recorded yet" +
			remedy + ", or grant the user REPLICATION CLIENT"
	case h.replication == replicationUnknown && !wasStandby:
		return "it may be a replica, because it was not read-only beside the primary" +
			remedy + ", or grant the user REPLICATION CLIENT"
	}
	return ""
}

func allRespond(hosts []*host) bool {
	return !slices.ContainsFunc(hosts, func(h *host) bool { return h.err != nil })
}

// isRecordedWriter reports whether the newest record names h. A clone of the writer looks like the
// writer under a new host name, so a host with the recorded name takes precedence.
func isRecordedWriter(h *host, hosts []*host, known primaryRecord) bool {
	record := newestRecord(h, hosts, known)
	hasRecordedName := func(other *host) bool { return other.writer() == record.Writer }
	if slices.ContainsFunc(hosts, hasRecordedName) {
		return h.writer() == record.Writer
	}
	return record.names(h)
}

// mayBeDemoted reports whether h, the recorded writer, has started to replicate while another writer
// with an equally new record does not replicate. That is the result of a switchover that no
// instance has recorded.
func mayBeDemoted(h *host, hosts []*host) bool {
	if h.replication != replicationOn {
		return false
	}

	return slices.ContainsFunc(hosts, func(other *host) bool {
		r := other.record
		isOtherWriter := other.writeError() == nil && other.writer() != h.writer()
		isEquallyNew := r.Lineage == h.record.Lineage && r.Generation >= h.record.Generation
		doesNotReplicate := other.replication == replicationOff && !r.Replicates
		return isOtherWriter && isEquallyNew && doesNotReplicate
	})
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
		if h.record.Lineage != "" && h.record.Generation < other.record.Generation && other.record.names(other) {
			return fmt.Sprintf("%s has missed a failover to %s: set read_only = ON on %[1]s", h.addr, other.addr)
		}
		if h.replication == replicationOn && other.replication == replicationOff && !h.record.names(h) {
			return fmt.Sprintf("%s is a replica: set read_only = ON on %[1]s; %s", h.addr, ifUnrelated)
		}
	}
	return "if one is a replica or a former primary of the other, set read_only = ON on that host; " + ifUnrelated
}
