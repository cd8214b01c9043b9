package explorer

import (
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// burstLength takes a count past 10, where its order as text first differs from its order as a number.
const burstLength = 13

// bursts returns the supported bursts. A burst repeats one operation until a count has several
// digits. Each starts an episode, on a new job.
func (e *explorer) bursts() []func(*job) {
	bursts := []func(*job){e.burstRuns}
	if e.r.Leases() {
		bursts = append(bursts, e.burstTakeovers, e.burstHandovers, e.burstOverlaps)
	}
	if e.supports.control {
		bursts = append(bursts, e.burstVersions)
	}
	return bursts
}

// burstRuns completes more runs than a history size of two digits keeps.
func (e *explorer) burstRuns(j *job) {
	e.episode.sizes = []int{pick(e, 10, 11)}
	for range burstLength {
		if e.claim(j, e.newClaim(j, j.slot+j.slotGap)) {
			e.finish(j, j.grants[len(j.grants)-1].End(store.OutcomeSuccess, ""))
		}
	}

	e.readBurst(j)
}

// burstTakeovers lets the leases of one run expire until a MaxAttempts of two digits is exhausted.
func (e *explorer) burstTakeovers(j *job) {
	for range burstLength {
		q := e.newClaim(j, j.slot)
		q.Lease = time.Millisecond
		q.MaxAttempts = pick(e, 10, 11)
		e.claim(j, q)
		e.sleep(2 * time.Millisecond)

		if len(j.grants) > 1 && e.chance(30) { // from the holder that was replaced
			e.finish(j, j.grants[len(j.grants)-2].End(store.OutcomeSuccess, ""))
		}
	}

	e.readBurst(j)
}

// burstHandovers releases one run many times, and then sends a delayed claim and finish of
// each attempt.
func (e *explorer) burstHandovers(j *job) {
	for range burstLength {
		if e.claim(j, e.newClaim(j, j.slot)) {
			e.finish(j, j.grants[len(j.grants)-1].End(store.OutcomeReleased, ""))
		}
	}

	for _, g := range j.grants {
		e.claim(j, g.Req)
		e.finish(j, g.End(pick(e, store.OutcomeReleased, store.OutcomeSuccess), ""))
	}

	e.readBurst(j)
}

// burstOverlaps holds many runs concurrently.
func (e *explorer) burstOverlaps(j *job) {
	for range burstLength {
		q := e.newClaim(j, j.slot+j.slotGap)
		q.Lease = kit.Long
		q.Overlap = store.OverlapAllow
		e.claim(j, q)
	}
	e.readBurst(j)
}

func (e *explorer) readBurst(j *job) {
	if e.supports.history {
		e.readHistory(j, pick(e, 1, 2, 3))
	}
	e.readEpisode()
}

// burstVersions writes a control record until its version has three digits, and tries every wrong
// version whenever the version has gained a digit.
func (e *explorer) burstVersions(*job) {
	key := e.drawKey()
	for e.records[key].Version <= 100 {
		version := e.records[key].Version
		if version == 10 || version == 100 {
			for _, wrong := range wrongVersions(version) {
				e.putRecords(store.ControlRecord{Key: key, Value: pick(e, controlValues...), Version: wrong})
			}
		}
		e.putRecords(store.ControlRecord{Key: key, Value: pick(e, controlValues...), Version: version})
	}

	e.readRecords(store.GetControlRequest{Keys: []string{key}})
	if e.supports.controlListing {
		e.readRecords(store.GetControlRequest{Prefix: e.prefix, Limit: 1})
	}
}
