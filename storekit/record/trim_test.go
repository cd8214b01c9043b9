package record

import (
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// handOver grants and releases n attempts of a slot of job j.
func (w *world) handOver(slot int64, n, historySize int) (next store.ClaimRequest) {
	w.Helper()
	for after := 0; ; after++ {
		q := newClaim("j", slot)
		q.After = after
		q.HistorySize = historySize
		if after == n {
			return q
		}

		end := store.FinishRequest{Job: "j", Slot: slot, Token: mustWin(w, w.b, q).Token, Outcome: store.OutcomeReleased}
		if a, err := w.b.Finish(w.Context(), end); err != nil || !a.Recorded {
			w.Fatalf("hand-over %d: %+v, %v", after+1, a, err)
		}
	}
}

// A finish that trims a run with many attempts reads more old runs than a cell carries. The run of
// a repeated finish in the same batch must not be among those that are left out.
func TestRepeatedFinishBesideTrim(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		const size = 30
		first := w.handOver(noon, 7, size)
		mustFinish(t, w.b, first, mustWin(t, w.b, first).Token)
		w.complete(noon+1, size-1, size)

		last := newClaim("j", noon+size)
		last.HistorySize = size
		finishes := []store.FinishRequest{{Job: "j", Slot: last.Slot, Token: mustWin(t, w.b, last).Token, Outcome: store.OutcomeSuccess}}
		old := w.history("j")[size/2]
		finishes = append(finishes, store.FinishRequest{Job: "j", Slot: old.Slot, Token: old.Token, Outcome: store.OutcomeSuccess})

		for i, r := range w.b.FinishBatch(t.Context(), finishes) {
			if r.Err != nil || !r.Answer.Recorded {
				t.Errorf("finish %d: %+v; want it recorded", i+1, r)
			}
		}
	})
}

// run completes a slot of job j in the given number of attempts.
func (w *world) run(slot int64, attempts, historySize int) {
	w.Helper()
	q := w.handOver(slot, attempts-1, historySize)
	mustFinish(w, w.b, q, mustWin(w, w.b, q).Token)
}

// slots returns the slot of each attempt of job j, relative to noon and oldest first.
func (w *world) slots() []int64 {
	w.Helper()
	slots := mapSlice(w.history("j"), func(a store.Attempt) int64 { return a.Slot - noon })
	slices.Reverse(slots)
	return slots
}

// A trim deletes whole runs, oldest first, and spares the earlier attempts of an unfinished run.
func TestTrimDeletesWholeOldestRuns(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		const size = 10
		mustWin(t, w.b, w.handOver(noon, 1, size))
		var runs [][]int64
		for n := range int64(32) {
			attemptsByRun := map[int64]int{0: 2, 1: 9, 3: 3, 11: 5, 12: 4} // every other run has one
			attempts := max(1, attemptsByRun[n])
			w.run(noon+1+n, attempts, size)
			runs = append(runs, slices.Repeat([]int64{1 + n}, attempts))

			got := w.slots()
			kept := len(slices.Compact(slices.Clone(got))) - 1 // without the unfinished run
			if want := min(size, len(runs)); kept != want {
				t.Fatalf("after slot %d, the history has %d ended runs, want %d; slots %d", 1+n, kept, want, got)
			}

			unfinished := []int64{0, 0}
			newest := slices.Concat(runs[len(runs)-kept:]...)
			if want := slices.Concat(unfinished, newest); !slices.Equal(got, want) {
				t.Fatalf("after slot %d, the history has the slots %d, want %d", 1+n, got, want)
			}
		}
	})
}

func TestBufferedRunIsTrimmedImmediately(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		w.run(noon, 6, 1)
		w.run(noon+1, 1, 1)
		if !slices.Equal(w.slots(), []int64{1}) {
			t.Errorf("the history has the slots %d", w.slots())
		}
	})
}

// After the clock went back, the runs that were granted first are trimmed first.
func TestTrimAfterClockWentBack(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		const size = 20
		var granted []int64
		for n := range int64(size + 25) {
			w.now = noon + n
			if n < size {
				w.now += hourMS
			}
			w.run(w.now, 1, size)
			granted = append(granted, w.now-noon)
			if want := slices.Sorted(slices.Values(granted[max(0, len(granted)-size):])); !slices.Equal(w.slots(), want) {
				t.Fatalf("after %d runs, the history has the slots %d; want %d", n+1, w.slots(), want)
			}
		}

		q := newClaim("j", w.now+1)
		q.HistorySize = size - 1
		mustWin(t, w.b, q)
		if w.kind != kindSteps {
			if read := w.storedCell().Ask.Read; len(read) > size/2 || len(marshal(read)) > 60*len(read) {
				t.Errorf("the cell carries more than the tokens of a few runs: %s", marshal(read))
			}
		}
	})
}

// storedCell returns the cell of job j before its replay.
func (w *world) storedCell() (d cellDoc) {
	if err := unmarshal(w.cells["job.n.j"].Data, &d); err != nil {
		w.Fatal(err)
	}
	return d
}

func TestLeaseThatExpiresBeforeWriteTrimsHistory(t *testing.T) {
	const size = flushRecords
	w := newWorld(t, kindConfirmer)
	w.complete(noon, size, size)
	expiring := newClaim("j", noon+size)
	next := newClaim("j", noon+size+1)
	expiring.HistorySize, next.HistorySize = size, size
	mustWin(t, w.b, expiring)

	mustWin(t, w.before(trip{method: "Set", key: "job.n.j", n: 1}, func() { w.now += expiring.Lease.Milliseconds() }), next)
	if got := w.slots(); len(got) != size+1 || got[0] != 1 {
		t.Errorf("the history has the slots %d; want the first one trimmed", got)
	}
}

// Requests find a flushed run, and the right attempt of it, while they also trim the history.
func TestRequestsForFlushedRuns(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		const size = 20
		w.complete(noon-3, 3, size)
		w.run(noon, 4, size)
		mustWin(t, w.b, w.handOver(noon+1, 1, size))
		w.complete(noon+2, size-3, size)

		for _, a := range w.history("j") {
			end := store.FinishRequest{Job: "j", Slot: a.Slot, Token: a.Token, Outcome: store.OutcomeReleased}
			if !a.HandedOver {
				continue
			}
			if got, err := w.b.Finish(t.Context(), end); err != nil || !got.Recorded {
				t.Errorf("repeated hand-over of %+v: %+v, %v", a, got, err)
			}
		}

		q := newClaim("j", noon)
		q.HistorySize = size - 1
		if a, err := w.b.Claim(t.Context(), q); err != nil || a.Status != store.StatusSuccess || w.slots()[0] != -1 {
			t.Errorf("got %+v, %v and the slots %d; want success, and one run trimmed", a, err, w.slots())
		}
	})
}

// A request sees the runs that earlier requests of its batch ended or trimmed.
func TestBatchSeesItsOwnEndedRuns(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		w.complete(noon, 1, 2)
		ends := []store.FinishRequest{{Job: "j", Slot: noon, Token: noon, Outcome: store.OutcomeSuccess}}
		var claims []store.ClaimRequest
		for n := range int64(8) {
			q := newClaim("j", noon+1+n)
			q.HistorySize = 2
			claims = append(claims, q)
			if n < 7 {
				ends = append(ends, store.FinishRequest{Job: "j", Slot: q.Slot, Token: mustWin(t, w.b, q).Token, Outcome: store.OutcomeSuccess})
			}
		}

		misdirected := ends[3]
		misdirected.Slot--
		finishes := []store.FinishRequest{
			ends[1], ends[2], ends[3], // recorded; the history keeps the last two runs
			ends[0], ends[1], // refused, because their runs were trimmed
			ends[2], ends[3], // repeated, and recorded again
			misdirected, // refused, because the token belongs to another slot
		}
		isRecorded := func(r store.Result[store.FinishAnswer]) bool { return r.Answer.Recorded }
		recorded := mapSlice(w.b.FinishBatch(t.Context(), finishes), isRecorded)
		if want := []bool{true, true, true, false, false, true, true, false}; !slices.Equal(recorded, want) {
			t.Errorf("recorded: got %v, want %v", recorded, want)
		}

		w.now += hourMS / 2 // the grant of the last slot closes four runs, and keeps two of them
		batch := []store.ClaimRequest{claims[7], claims[2], claims[3], claims[5], newClaim("j", noon-1)}
		verdicts := mapSlice(w.b.ClaimBatch(t.Context(), batch), func(r store.Result[store.ClaimAnswer]) store.Verdict { return r.Answer.Verdict })
		want := []store.Verdict{
			store.VerdictWon, store.VerdictSuperseded, store.VerdictSuperseded, store.VerdictFinished, store.VerdictSuperseded,
		}
		if !slices.Equal(verdicts, want) {
			t.Errorf("verdicts: got %v, want %v", verdicts, want)
		}
	})
}

func TestRecountLeavesJobWithoutGrant(t *testing.T) {
	d := &cellDoc{}
	d.recountEnded(loadJob(nil, "job.n.j", "j"), []string{runKey("job.n.j", noon, 1)})
	if d.Job != nil {
		t.Errorf("the job became %s", d.Job)
	}
}

func TestHistoryPages(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		mustWin(t, w.b, newClaim("j", noon-1))
		w.complete(noon, 10, 100)
		mustWin(t, w.b, w.handOver(noon+10, 1, 100))

		q := store.HistoryRequest{Job: "j", Limit: 1}
		for _, want := range w.history("j") {
			a, err := w.b.History(t.Context(), q)
			if err != nil || !slices.Equal(a.Attempts, []store.Attempt{want}) {
				t.Fatalf("page %q: got %+v, %v; want %+v", q.Page, a, err, want)
			}
			q.Page = a.Next
		}
	})
}

// Once the clock has caught up, the oldest slot is trimmed first again, although it was granted later.
func TestTrimAfterClockCaughtUp(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		for _, now := range []int64{noon + hourMS, noon, noon + 2*hourMS} {
			w.now = now
			w.run(w.now, 1, 2)
		}
		if got := w.slots(); !slices.Equal(got, []int64{hourMS, 2 * hourMS}) {
			t.Errorf("the history has the slots %d", got)
		}
	})
}

func TestTrimOfRunsThatAnOperatorDeleted(t *testing.T) {
	w := newWorld(t, kindSteps)
	w.complete(noon, 3, 100)
	for n := range int64(3) {
		w.overwrite(runKey("job.n.j", noon+n, 1), "")
	}

	q := newClaim("j", noon+3)
	q.HistorySize = 1
	if got := w.roundTrips(func(b *backend) { mustWin(t, b, q) }); got != "Step Step commit" {
		t.Errorf("got %q; want one further read", got)
	}
}

// Trimming lists the flushed runs only when the cell has run out of their keys, and reads none of them.
func TestTrimNeedsOnlyKeys(t *testing.T) {
	const size = 2 * flushRecords
	w := newWorld(t, kindConfirmer)
	w.complete(noon, size, size)

	lists := 0
	w.b = w.backend(func(at trip, call func() error) error {
		if at.method == "Keys" {
			lists++
		} else if at.method == "Get" && strings.HasPrefix(at.key, "run.") {
			t.Errorf("a trim reads %s", at.key)
		}
		return call()
	})

	w.complete(noon+size, 8, size)
	if lists != 1 {
		t.Errorf("the runs were listed %d times; want once", lists)
	}
}

func TestHistoryOfLastYear(t *testing.T) {
	w := newWorld(t, kindSteps)
	w.now = store.MaxSlot - hourMS
	w.complete(w.now, 1, 100)
	if len(w.history("j")) != 1 {
		t.Error("the run is not in the history")
	}
}

// A replay that believed that it had the oldest runs would trim buffered runs in their place.
func TestCellClaimsNoOldestRunsThatItLacks(t *testing.T) {
	w := newWorld(t, kindConfirmer)
	w.completeBuffered(noon, flushRecords-1, 100)
	mustWin(t, w.b, newClaim("j", noon+100))
	if w.storedCell().Ask.Oldest != 0 {
		t.Errorf("the cell claims to have the %d oldest runs", w.storedCell().Ask.Oldest)
	}
}

func TestStepTrimsLimitedRuns(t *testing.T) {
	w := newWorld(t, kindSteps)
	w.complete(noon, maxTrimRuns+10, 1000)
	q := newClaim("j", noon+1000)
	q.HistorySize = 1
	token := mustWin(t, w.b, q).Token
	if n := len(w.slots()); n != 11 {
		t.Errorf("after the grant, the history has %d attempts; want the new one and 10 that are not trimmed yet", n)
	}

	mustFinish(t, w.b, q, token)
	if len(w.slots()) != 1 {
		t.Errorf("after the finish, the history has the slots %d", w.slots())
	}
}
