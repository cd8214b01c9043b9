package scenarios

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

var zero = time.UnixMilli(1_800_000_000_000)

// ms returns the time n milliseconds after time zero.
func ms(n int64) time.Time { return zero.Add(time.Duration(n) * time.Millisecond) }

// Indexes into the Lines of calmRecord.
const (
	firstFinishLine  = 4  // A finishes the first slot
	firstSuccessLine = 5  // A reports that success
	secondClaimLine  = 6  // A wins the second slot
	takeoverLine     = 8  // B takes over the second slot
	skipLine         = 12 // B skips the third slot
)

// Indexes into the Acts of calmRecord.
const (
	killOfA = 2
	exitOfA = 3
	stopOfB = 4
)

// calmRecord returns a valid record of the job "j", with leases of 4 s:
//
//	slot +0s   A succeeds, with token 10
//	slot +10s  A wins token 20 and is killed at +10.5s; B takes over at +14.2s, with token 30
//	slot +20s  B skips the slot
func calmRecord() *Record {
	line := func(at int64, instance, what string, slot int64, attempt int, token int64, more ...func(*hostprog.Line)) hostprog.Line {
		l := hostprog.Line{At: ms(at), Instance: instance, What: what, Job: "j", Slot: ms(slot).UnixMilli(), Attempt: attempt, Token: token}
		for _, f := range more {
			f(&l)
		}
		return l
	}
	won := func(l *hostprog.Line) {
		l.Answer = "won"
		l.Reason = "scheduled"
		l.Left = 4 * time.Second
		l.Took = time.Millisecond
	}
	finish := func(l *hostprog.Line) {
		l.Answer = "recorded"
		l.Reason = "success"
		l.Took = time.Millisecond
	}
	up := func(at int64, instance string) hostprog.Line {
		return hostprog.Line{At: ms(at), Instance: instance, What: "ready"}
	}

	return &Record{
		Store:  store.Description{Kind: store.KindLease, Fenced: true, Clock: store.ClockStore},
		Timing: Short, Zero: zero,
		Lines: []hostprog.Line{
			up(-2000, "A"), up(-2000, "B"),
			line(100, "A", "claim", 0, 1, 10, won),
			line(100, "A", "started", 0, 1, 10),
			line(1100, "A", "finish", 0, 1, 10, finish),
			line(1101, "A", "succeeded", 0, 1, 10),
			line(10_100, "A", "claim", 10_000, 1, 20, won),
			line(10_100, "A", "started", 10_000, 1, 20),
			line(14_200, "B", "claim", 10_000, 2, 30, won),
			line(14_200, "B", "started", 10_000, 2, 30),
			line(15_200, "B", "finish", 10_000, 2, 30, finish),
			line(15_201, "B", "succeeded", 10_000, 2, 30),
			line(20_000, "B", "skipped", 20_000, 0, 0, func(l *hostprog.Line) { l.Reason, l.Last = "late", l.Slot }),
		},
		Acts: []Act{
			{ms(-2100), "A", "start"}, {ms(-2100), "B", "start"},
			{ms(10_500), "A", "kill -9"}, {ms(10_500), "A", "ended"},
			{ms(60_000), "B", "SIGTERM"}, {ms(60_000), "B", "ended"},
		},
		History: map[string][]store.Attempt{"j": {
			{
				Slot: ms(0).UnixMilli(), Attempt: 1, Token: 10, Instance: "A-1", Reason: store.ReasonScheduled,
				Status: store.StatusSuccess, StartedAt: ms(99).UnixMilli(), EndedAt: ms(1099).UnixMilli(),
			}, {
				Slot: ms(10_000).UnixMilli(), Attempt: 1, Token: 20, Instance: "A-1", Reason: store.ReasonScheduled,
				Status: store.StatusInterrupted, StartedAt: ms(10_099).UnixMilli(), EndedAt: ms(14_199).UnixMilli(),
			}, {
				Slot: ms(10_000).UnixMilli(), Attempt: 2, Token: 30, Instance: "B-1", Reason: store.ReasonTakeover,
				Status: store.StatusSuccess, StartedAt: ms(14_199).UnixMilli(), EndedAt: ms(15_199).UnixMilli(),
			},
		}},
	}
}

func sortLines(r *Record) {
	slices.SortStableFunc(r.Lines, func(a, b hostprog.Line) int { return a.At.Compare(b.At) })
}

// TestChaosDetectsViolations injects one violation at a time into a valid record.
func TestChaosDetectsViolations(t *testing.T) {
	line := func(r *Record, at int64, what string) *hostprog.Line {
		for i := range r.Lines {
			if r.Lines[i].At.Equal(ms(at)) && r.Lines[i].What == what {
				return &r.Lines[i]
			}
		}
		t.Fatalf("no line %q at %d", what, at)
		return nil
	}

	for _, c := range []struct {
		name   string
		mutate func(*Record)
		late   []store.UnfinishedRun
		want   string // substring of the expected violation; "" for none
		timing bool   // a stall can explain the violation
	}{
		{name: "no violation", mutate: func(*Record) {}},
		{name: "two winners", want: "two winners", mutate: func(r *Record) {
			l := *line(r, 100, "claim")
			l.At = ms(200)
			l.Instance = "B"
			l.Token = 11
			r.Lines = slices.Insert(r.Lines, firstFinishLine, l)
		}},
		{name: "history names another winner", want: "the history shows B-1", mutate: func(r *Record) { r.History["j"][0].Instance = "B-1" }},
		{name: "a duplicate attempt in the history", want: "in the history twice", mutate: func(r *Record) {
			r.History["j"] = append(r.History["j"], r.History["j"][0])
		}},
		{name: "a grant missing from the history", want: "is missing from the history", mutate: func(r *Record) { r.History["j"] = r.History["j"][:2] }},
		{name: "a token that does not increase", want: "got token 10", mutate: func(r *Record) {
			line(r, 10_100, "claim").Token = 10
		}},
		{name: "a grant that was reported twice", mutate: func(r *Record) {
			l := *line(r, 10_100, "claim")
			l.At = ms(10_200)
			r.Lines = append(r.Lines, l)
			sortLines(r)
		}},
		{name: "another instance's token", want: "got token 20", mutate: func(r *Record) {
			line(r, 14_200, "claim").Token = 20
		}},
		{name: "a success that the history does not record", want: "history shows failed", mutate: func(r *Record) {
			r.History["j"][0].Status = store.StatusFailed
		}},
		{name: "a takeover before the lease expires", want: "before the lease of attempt 1 was over", mutate: func(r *Record) {
			l := line(r, 14_200, "claim")
			l.At = ms(13_000)
		}},
		{name: "concurrent leases with overlap policy skip", want: "while A held slot +0s", mutate: func(r *Record) {
			r.History["j"][0].EndedAt = ms(11_000).UnixMilli()
			line(r, 100, "claim").Left = 20 * time.Second
			line(r, 1100, "finish").At = ms(11_000)
		}},
		{name: "a grant after a finish that the killed holder did not log", mutate: func(r *Record) {
			a := &r.History["j"][1]
			a.Error = "a newer slot is due"
			a.EndedAt = ms(10_400).UnixMilli()
			line(r, 14_200, "claim").At = ms(13_000)
		}},
		{name: "a delayed response", mutate: func(r *Record) {
			l := line(r, 10_100, "claim")
			l.At = ms(14_500)
			l.Took = 4500 * time.Millisecond // the claim was sent at +10s
			l.Left = 4 * time.Second
			sortLines(r)
		}},
		{name: "a retried claim that returns after a later grant", mutate: func(r *Record) {
			lost := *line(r, 10_100, "claim")
			lost.Answer = ""
			lost.Token = 0
			lost.Attempt = 0
			lost.Error = "outcome unknown"
			l := line(r, 10_100, "claim")
			l.At = ms(14_300)
			l.Took = 200 * time.Millisecond // sent before B's claim
			l.Left = 0
			r.Lines = append(r.Lines, lost)
			sortLines(r)
		}},
		{name: "an unproven success", mutate: func(r *Record) {
			r.History["j"][2].Status = store.StatusInterrupted
			line(r, 15_201, "succeeded").Unproven = true
		}},
		{
			name:   "a slot that is neither run nor reported as skipped",
			want:   "slot +20s did not run, and no instance reported skipping it",
			timing: true,
			mutate: func(r *Record) { r.Lines = r.Lines[:skipLine] },
		},
		{name: "a slot during which no instance was running", mutate: func(r *Record) {
			r.Lines = r.Lines[:skipLine]
			r.Acts = append(r.Acts[:stopOfB], Act{At: ms(21_000), Lane: "B", What: "kill -9"}, Act{At: ms(21_000), Lane: "B", What: "ended"})
		}},
		{
			name:   "a run that never ends",
			want:   "still running two leases",
			timing: true,
			mutate: func(*Record) {},
			late:   []store.UnfinishedRun{{Job: "j", Slot: ms(0).UnixMilli(), Holder: "A-1"}},
		},
		{name: "an instance that exits unexpectedly", want: "B exited unexpectedly", mutate: func(r *Record) { r.Acts[stopOfB].What = "start-ish" }},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := &ChaosResult{Record: calmRecord(), Length: 21 * time.Second}
			c.mutate(r.Record)
			r.Record.Jobs = []hostprog.Job{{Name: "j", Every: 10 * time.Second, First: zero.UnixMilli(), Count: 10, Overlap: "skip"}}

			r.evaluate(t.TempDir(), c.late)
			got := strings.Join(r.Violations, "\n")
			unexpected := c.want == "" && got != ""
			if unexpected || !strings.Contains(got, c.want) {
				t.Errorf("violations %q; want one with %q", got, c.want)
			}
			if r.inconclusive(nil) {
				t.Error("the result is inconclusive, although the machine did not stall")
			}

			r.stall = time.Minute
			if got := r.inconclusive(nil); got != c.timing {
				t.Errorf("after a stall, inconclusive = %v; want %v", got, c.timing)
			}
			violatesSafety := c.want != "" && !c.timing
			if violatesSafety && r.inconclusive(context.DeadlineExceeded) {
				t.Error("a timeout made a safety violation inconclusive")
			}
		})
	}
}
