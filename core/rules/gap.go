package rules

import (
	"fmt"
	"time"
)

// If a store's clock runs ahead and is then corrected, the slots granted in the meantime lie in the
// future, and rule 4 of claim.go would refuse every slot before them as superseded. To keep the job
// running, a Job records gaps: ranges below its newest slot in which nothing was granted. After the
// clock goes back, slots inside a gap can be granted. None of them was granted before, so no slot is
// granted twice, whatever the clock does.

// Gap is the open interval between two consecutive granted slots, or before the first granted slot.
// The zero value means no gap.
type Gap struct{ From, To int64 }

// clockBackThreshold is how far the store's clock must be behind the last grant to count as having
// gone back. Within this margin, it is normal for a slot to be claimed after a newer one, and rule
// 4 correctly refuses it.
const clockBackThreshold = time.Minute

// firstGapWidth is the width in milliseconds of the gap before a job's first slot. It is slightly
// more than a day, so that the gap does not start on a slot of the schedule.
const firstGapWidth = 24*60*60_000 + 1

// maxGaps limits the number of gaps if the clock goes back repeatedly. The gaps with the highest
// slots are dropped.
const maxGaps = 16

func (j *Job) clockWentBack(now int64) bool {
	return int64(j.LastToken) > now+MS(clockBackThreshold) // a token is at least the time of its grant
}

// gapIndex returns the index of the gap against which a claim for slot is evaluated: the first gap
// that ends after both slot and now, provided that the clock went back. Normally there is no such
// gap, and gapIndex returns len(j.Gaps), which stands for the slots above j.Newest.
func (j *Job) gapIndex(now, slot int64) int {
	if j.clockWentBack(now) {
		for i, g := range j.Gaps {
			if max(now, slot) < g.To {
				return i
			}
		}
	}
	return len(j.Gaps)
}

// newestFor returns the slot that a claim for slot must treat as the newest granted one.
func (j *Job) newestFor(now, slot int64) int64 {
	if i := j.gapIndex(now, slot); i < len(j.Gaps) {
		return j.Gaps[i].From
	}
	return j.Newest
}

// Latest returns the job's newest granted slot for display. It ignores slots that were granted
// while the store's clock was ahead.
func (j *Job) Latest(now int64) int64 { return j.newestFor(now, now) }

// recordGrant records the gap between slot and the granted slot before it, and drops gaps that are
// no longer needed. It must be called before LastToken is updated for the grant.
//
// A clock that jumped over a gap was ahead by at most the gap's width, so real time has left the
// gap once the gap's end is one width in the past. From then on, the gap is dropped if the new gap
// has the same width, which means that the schedule is repeating. Other gaps are kept for four
// widths, because the clock may jump ahead again. A job therefore has about one gap for each
// distinct interval in its schedule, and a few more after a clock incident.
func (j *Job) recordGrant(now, slot int64) {
	if !j.Granted { // the clock may already be wrong at the first grant
		j.Granted = true
		j.Newest = slot - firstGapWidth
	}

	splitIndex := j.gapIndex(now, slot)
	previousSlot := j.newestFor(now, slot)
	if slot == previousSlot {
		return // a further attempt of the same run
	}

	var gaps []Gap // build a new slice, because clones of the job share j.Gaps
	for i, g := range j.Gaps {
		if i == splitIndex { // slot splits this gap in two
			gaps = append(gaps, Gap{From: previousSlot, To: slot})
			g.From = slot
		}

		width := g.To - g.From
		ago := slot - g.To
		mayContainRealTime := ago < width
		mayBeNeededAgain := ago < 4*width && width != slot-previousSlot
		if mayContainRealTime || mayBeNeededAgain {
			gaps = append(gaps, g)
		}
	}

	if splitIndex == len(j.Gaps) {
		gaps = append(gaps, Gap{From: previousSlot, To: slot})
		j.Newest = slot
	}
	j.Gaps = gaps[:min(len(gaps), maxGaps)]
}

// KeptGaps returns the gaps in their stored form, as pairs of From and To. last holds the last two
// gaps, where the pair 0, 0 means no gap, and older holds the rest.
func (j *Job) KeptGaps() (last [4]int64, older []int64) {
	first := max(0, len(j.Gaps)-2)
	for _, g := range j.Gaps[:first] {
		older = append(older, g.From, g.To)
	}

	for i, g := range j.Gaps[first:] {
		last[2*i], last[2*i+1] = g.From, g.To
	}
	return last, older
}

// SetGaps is the inverse of [Job.KeptGaps]. An error means that the record is corrupt.
func (j *Job) SetGaps(last [4]int64, older []int64) error {
	if len(older)%2 != 0 {
		return fmt.Errorf("the job's gap list has a gap without an end: %d", older)
	}

	j.Gaps = nil
	for _, edges := range [][]int64{older, last[:]} {
		for i := 0; i < len(edges); i += 2 {
			if g := (Gap{From: edges[i], To: edges[i+1]}); g.From < g.To {
				j.Gaps = append(j.Gaps, g)
			}
		}
	}
	return nil
}
