package model

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// Newest returns the highest slot ever granted, and false if none was.
func (j *Job) Newest() (slot int64, granted bool) { return j.job.Newest, j.job.Granted }

// Equal reports whether j and o have the same observable state, so that no sequence of calls could
// distinguish them. Faults are not compared.
func (j *Job) Equal(o *Job) bool {
	a, b := &j.job, &o.job
	sameGrants := a.Granted == b.Granted && a.Newest == b.Newest && a.LastToken == b.LastToken
	if !sameGrants || !slices.Equal(a.Gaps, b.Gaps) {
		return false
	}
	sameSettings := a.HistorySize == b.HistorySize && a.Fingerprint == b.Fingerprint
	if !sameSettings || a.Pause != b.Pause {
		return false
	}

	sameRun := func(x, y *rules.Attempt) bool { return *x == *y }
	samePast := func(x, y *rules.Attempt) bool { return x == y || observe(x) == observe(y) }
	return a.Ended == b.Ended && slices.EqualFunc(a.Runs, b.Runs, sameRun) && slices.EqualFunc(j.past, o.past, samePast)
}

// ForgetPastLeases discards the length and end of the leases of past attempts. Only
// [store.JobState] and [store.Attempt.ExpiredAt] report them, so a checker that ignores both can
// treat more states as equal.
func (j *Job) ForgetPastLeases() {
	for i, a := range j.past {
		if a.Lease == 0 {
			continue // already forgotten
		}

		forgotten := *a
		forgotten.Lease = 0
		forgotten.LeaseEnd = 0
		j.past = slices.Clone(j.past) // clones of j share the array and its attempts
		j.past[i] = &forgotten
	}
}

// observableAttempt holds the fields of an ended attempt that can still affect a response.
type observableAttempt struct {
	entry      store.Attempt
	schedule   string
	overlap    store.Overlap
	lease, end int64
	max        int
}

func observe(a *rules.Attempt) observableAttempt {
	return observableAttempt{entry: a.Entry, schedule: a.Schedule, overlap: a.Overlap, lease: a.Lease, end: a.End(), max: a.Max}
}

// Key returns a string that is the same for equal jobs and differs for others.
func (j *Job) Key() string { return string(j.AppendKey(nil)) }

// Hash returns a 64-bit hash of [Job.Key].
func (j *Job) Hash() uint64 {
	h := fnv.New64a()
	h.Write(j.AppendKey(nil))
	return h.Sum64()
}

// AppendKey appends [Job.Key] to b.
func (j *Job) AppendKey(b []byte) []byte {
	b = appendBool(b, j.job.Granted)
	b = binary.AppendVarint(b, j.job.Newest)
	b = binary.AppendVarint(b, int64(j.job.LastToken))
	b = binary.AppendVarint(b, int64(j.job.HistorySize))
	b = appendText(b, j.job.Fingerprint)

	b = binary.AppendUvarint(b, uint64(len(j.job.Gaps)))
	for _, g := range j.job.Gaps {
		b = binary.AppendVarint(b, g.From)
		b = binary.AppendVarint(b, g.To)
	}

	b = binary.AppendVarint(b, j.job.Pause.From)
	b = binary.AppendVarint(b, j.job.Pause.Until)
	b = appendText(b, j.job.Pause.By)
	b = appendText(b, j.job.Pause.Why)

	b = binary.AppendVarint(b, int64(len(j.job.Runs)))
	for _, a := range j.job.Runs {
		b = binary.AppendVarint(b, int64(a.Counted))
		b = append(b, a.Claim[:]...)
		b = binary.AppendVarint(b, a.LeaseEnd)
		b = appendAttempt(b, a)
	}

	for _, a := range j.past {
		b = appendAttempt(b, a)
	}
	return b
}

func appendAttempt(b []byte, attempt *rules.Attempt) []byte {
	observed := observe(attempt)
	b = appendText(b, observed.schedule)
	b = append(b, byte(observed.overlap))
	b = binary.AppendVarint(b, observed.lease)
	b = binary.AppendVarint(b, observed.end)
	b = binary.AppendVarint(b, int64(observed.max))

	entry := &observed.entry
	b = appendBool(b, entry.ByHand)
	b = binary.AppendVarint(b, entry.Slot)
	b = binary.AppendVarint(b, int64(entry.Attempt))
	b = binary.AppendVarint(b, int64(entry.Token))
	b = appendText(b, entry.Instance)
	b = append(b, byte(entry.Reason), byte(entry.Status))
	b = appendBool(b, entry.HandedOver)
	b = binary.AppendVarint(b, entry.StartedAt)
	b = binary.AppendVarint(b, entry.EndedAt)
	return appendText(b, entry.Error)
}

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, 1)
	}
	return append(b, 0)
}

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// String returns a one-line summary of the job for reports: its newest slot and last token, and for
// each run the slot, the attempt, and either the holder and lease end or the status.
func (j *Job) String() string {
	var b strings.Builder
	if p := j.job.Pause; p != (store.Pause{}) {
		fmt.Fprintf(&b, "%v, from %d until %d; ", p, p.From, p.Until)
	}
	if !j.job.Granted {
		return b.String() + "nothing granted yet"
	}

	fmt.Fprintf(&b, "newest %d, token %d", j.job.Newest, j.job.LastToken)
	for _, a := range j.job.Runs {
		fmt.Fprintf(&b, "; %d: attempt %d of %s", a.Slot, a.Attempt, a.Instance)
		if a.Open() {
			fmt.Fprintf(&b, " until %d", a.LeaseEnd)
		} else {
			b.WriteString(" handed over")
		}
	}
	for _, a := range j.endedRuns() {
		fmt.Fprintf(&b, "; %d: attempt %d %v", a.Slot, a.Attempt, a.Status)
	}
	return b.String()
}
