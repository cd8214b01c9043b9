package core

import (
	"fmt"
	"slices"
	"strings"
)

// healthState follows whether the store answers, reads (recall, history) apart from
// writes (claim, heartbeat, finish): a store that is locked, full or a replica
// answers the one and not the other, and must not seem to come back each time.
type healthState struct {
	reads, writes answers
	told          bool     // StoreFailed was, and StoreBack was not
	causes        []string // those told of this outage, without their digits
	since         instant  // the first call that failed was sent then
	repeated      int      // parts with a write that failed and is to be sent again

	refused map[refusal]struct{} // told of
}

// answers are what became of one kind of calls.
type answers struct {
	err  error // of the last one, if it failed
	back int64 // monotonic: the first one that was answered after a failure
}

// err returns why the store is not healthy, or nil.
func (h *healthState) err() error {
	if h.writes.err != nil {
		return h.writes.err
	}
	return h.reads.err
}

// heard notes what a call says about the store: whether it answers, and what its
// clock shows. The call was sent at the given instant; storeNow is 0 if the
// answer carries none.
func (m *machine) heard(now instant, verb string, sent instant, storeNow int64, err error) {
	h := &m.health
	reads := verb == "recall" || verb == "history"
	kind := &h.writes
	if reads {
		kind = &h.reads
	}
	if err != nil && sent.mono < kind.back {
		return // it was sent in an outage that is over
	}
	// An invalid claim is the claim's fault; the others have nothing that could be wrong.
	if err != nil && (verb == "recall" || verb == "describe" || !classify(err).invalid()) {
		kind.err = err
		if !h.told {
			h.told, h.since, h.causes = true, sent, nil
		}
		if h.newCause(err) {
			m.tell(StoreFailed{During: verb, Err: err})
		}
		return
	}
	if storeNow > 0 {
		m.noteSkew(now, sent, storeNow)
	}
	if kind.err != nil {
		kind.err, kind.back = nil, now.mono
	}
	// What is not asked any more says nothing about now, and nobody would find out
	// before the next slot is due.
	if reads && h.repeated == 0 {
		h.writes.err = nil
	}
	if !reads && !m.recalls() {
		h.reads.err = nil
	}
	if !h.told || h.err() != nil {
		return
	}
	h.told = false
	down := now.since(h.since)
	m.tell(StoreBack{Down: down})
	if m.leases() && down > m.recall.beats.least {
		// As at start: other instances may have died, and slots may have been
		// missed, while the store was away.
		m.recall.sweepNow(now)
	}
}

// maxCauses bounds what is told of one outage.
const maxCauses = 8

// newCause notes why a call failed, and reports whether this outage has shown nothing
// like it yet: a password that was changed during an outage must not hide behind the
// cable that began it. Digits don't count: ports and times differ in each error.
func (h *healthState) newCause(err error) bool {
	cause := strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return -1
		}
		return r
	}, classify(err).text)
	if len(h.causes) == maxCauses || slices.Contains(h.causes, cause) {
		return false
	}
	h.causes = append(h.causes, cause)
	return true
}

// tellRefused tells once that the store does not do something for a job that every store
// does, and that nobody would miss: a takeover, or to read its history.
func (m *machine) tellRefused(j *job, verb string, err error) {
	what := refusal{j.spec.Name, verb}
	if _, told := m.health.refused[what]; told {
		return
	}
	if m.health.refused == nil {
		m.health.refused = make(map[refusal]struct{})
	}
	m.health.refused[what] = struct{}{}
	m.tell(StoreFailed{During: verb, Job: j.spec.Name, Err: fmt.Errorf("job %q: %w", j.spec.Name, err)})
}

type refusal struct{ job, verb string }

// noteRepeats counts a part whose write failed, as long as it is to be sent again; also
// one that is in no job's list any more.
func (m *machine) noteRepeats(r *run, repeats bool) {
	switch {
	case repeats && !r.repeats:
		m.health.repeated++
	case !repeats && r.repeats:
		m.health.repeated--
	}
	r.repeats = repeats
}

// forgetFailures: where nothing reads, no answer comes after the last failed write was
// given up. That the store fails now is then not known either; whether it is back, the
// next call tells.
func (m *machine) forgetFailures() {
	h := &m.health
	if m.recalls() {
		return
	}
	h.reads.err = nil
	if h.repeated == 0 {
		h.writes.err = nil
	}
}
