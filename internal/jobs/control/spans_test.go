package control

import (
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// cycles appends n pauses of one second, which begin at from and then every period. Times are
// relative to testSlot.
func cycles(s Spans, n int, from, period int64) Spans {
	for i := range int64(n) {
		start := testSlot + from + i*period
		s = s.With(Span{From: start, Until: start + second})
	}
	return s
}

// Beyond maxSpans, a record merges neighbouring pauses, which turns the gap between them into a pause.
// That must not skip the slot of a one-off job. In each case the slot lies in a gap, or in a mark (the
// job's share of a pause of all jobs), which only delays it.
func TestMergedPausesLeaveTheSlotOwed(t *testing.T) {
	justBefore := func(s Spans) Spans { return cycles(s, 1, -second-1, 0) }
	mark := Spans{{From: testSlot - minute, Until: testSlot + second, ForAll: true}}
	for name, spans := range map[string]Spans{
		"short gap, then a few pauses":     cycles(justBefore(nil), 9, 1, minute),
		"many pauses in quick succession":  cycles(cycles(nil, 1, -8*second, 0), 200, 2*second, 2*second),
		"short gap after weeks of pauses":  cycles(justBefore(cycles(nil, 40, -41*24*hour, 24*hour)), 20, 1, minute),
		"short gap after a day of pauses":  cycles(justBefore(cycles(nil, 40, -41*minute, minute)), exactSpans, 1, minute),
		"mark followed by a pause by name": cycles(mark, 200, second, 2*second),
	} {
		f := settledJob()
		isOneOff(f)
		f.Record.Pauses = spans

		if v := f.Explain(testSlot, testSlot+hour); v.Fate == SlotPaused {
			t.Errorf("%s: verdict = %+v, want no pause at the slot", name, v)
		}
		if len(spans) > maxSpans {
			t.Errorf("%s: %d spans, want at most %d", name, len(spans), maxSpans)
		}
	}
}

func TestMergedPausesCoverEveryPause(t *testing.T) {
	for _, period := range []int64{2 * second, 2 * hour} {
		spans := cycles(nil, 100, 0, period)
		for i := range int64(100) {
			if !spans.Contain(testSlot + i*period) {
				t.Errorf("period %d: pause %d is not in %v", period, i, spans)
			}
		}
	}
}

// The record is written before the pause by name, which can then fail and be repeated later.
func TestPauseByNameBeginsAtTheLastRecordedEndOfTheMark(t *testing.T) {
	mark := store.Pause{From: 10, Until: store.Forever, By: "kim" + store.ForAll}
	var j Job
	j.KeepPause(mark, 20)
	j.KeepPause(mark, 30)

	if got := j.withOwnStart(mark); got != mark {
		t.Errorf("the mark is read as %+v; want it unchanged", got)
	}
	if got := j.withOwnStart(store.Pause{From: 10, Until: 50, By: "kim"}); got.From != 30 {
		t.Errorf("the pause by name begins at %d; want 30", got.From)
	}
}
