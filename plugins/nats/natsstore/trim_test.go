package natsstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/await"
)

// TestHistorySize: the answer is cut to the size of the newest slot's claim, what
// is stored to that and some slack, and other jobs' histories are left alone.
func TestHistorySize(t *testing.T) {
	b := open(t, options(t))
	quiet := claimOf("quiet", noon)
	quiet.HistorySize = 1
	mustClaim(t, b, quiet, store.VerdictWon)
	// A new stream takes a moment until copying begins.
	await.Within(t, "the server copies", 10*time.Second, func() bool {
		slots, err := b.api.subjects(t.Context(), b.settings.layout.history, b.settings.layout.job("quiet"))
		return err == nil && len(slots) == 1
	})
	next := int64(0) // slot of the busy job
	run := func(n int64, size int) {
		for end := next + n; next < end; next++ {
			q := claimOf("busy", noon+next)
			q.HistorySize = size
			w := mustClaim(t, b, q, store.VerdictWon)
			mustFinish(t, b, finishOf(q, w.Token, store.OutcomeSuccess), true)
		}
	}
	newest := func(n int) {
		t.Helper()
		h := history(t, b, "busy")
		if len(h) != n {
			t.Fatalf("the history has %d runs; want %d", len(h), n)
		}
		for i, a := range h {
			if want := next - 1 - int64(i); a.Slot != noon+want {
				t.Fatalf("place %d has slot %d; want %d", i, a.Slot-noon, want)
			}
		}
	}
	run(60, 20)
	newest(20)
	kept := func(size int) {
		t.Helper()
		most := size + 2*slack(size) // twice, since what is being copied is not trimmed
		// The trimmer rests after each trim, up to trimTimeout where a trim takes long. On
		// a busy machine the last of a burst are copied after it was trimmed: later runs
		// have them trimmed.
		await.Within(t, fmt.Sprintf("at most %d runs are stored", most), 3*trimTimeout, func() bool {
			slots, err := b.api.subjects(t.Context(), b.settings.layout.history, b.settings.layout.job("busy"))
			if err == nil && len(slots) >= 20 && len(slots) <= most {
				return true
			}
			run(1, size)
			return false
		})
	}
	kept(20)
	run(1, 3)
	newest(3)
	run(39, 25)
	newest(25)
	kept(25)
	if h := history(t, b, "quiet"); len(h) != 1 {
		t.Errorf("the quiet job has %+v", h)
	}
	// The memory is not the history.
	for slot := range next {
		mustClaim(t, b, claimOf("busy", noon+slot), store.VerdictFinished)
	}
}

// Pages name a place: they stay whole while runs come and go.
func TestPages(t *testing.T) {
	b := open(t, options(t))
	claim := func(slot int64) {
		q := claimOf("j", noon+slot)
		q.HistorySize = 50
		mustClaim(t, b, q, store.VerdictWon)
	}
	for slot := range int64(30) {
		claim(slot * 2)
	}
	var got []int64
	q := store.HistoryRequest{Job: "j", Limit: 7}
	for page := int64(0); ; page++ {
		a, err := b.History(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		for _, at := range a.Attempts {
			got = append(got, at.Slot-noon)
		}
		if a.Next == "" {
			break
		}
		q.Page = a.Next
		claim(1000 + page) // newer runs come in between
	}
	want := make([]int64, 30)
	for i := range want {
		want[i] = int64(58 - 2*i)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %d\nwant %d", got, want)
	}
	// A page beyond the size that is asked for now is empty.
	short := claimOf("j", noon+5000)
	short.HistorySize = 2
	mustClaim(t, b, short, store.VerdictWon)
	if a, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 5, Page: strconv.FormatInt(noon+20, 10)}); err != nil || len(a.Attempts) != 0 || a.Next != "" {
		t.Errorf("%+v, %v", a, err)
	}
}

// TestTrimmer: a job that is granted runs is trimmed to its size, whatever became of trims
// before, and no grant waits for one.
func TestTrimmer(t *testing.T) {
	type trimJob struct {
		name string
		size int
	}
	trims := make(chan trimJob, 1)
	tr := newTrimmer(testEnv(t).Logger, func(_ context.Context, job string, size int) error {
		trims <- trimJob{job, size}
		return errors.New("no")
	})
	for _, job := range []trimJob{{"a", 5}, {"b", 500}, {"a", 7}} {
		await.Within(t, fmt.Sprint(job), 10*time.Second, func() bool {
			tr.granted(job.name, job.size)
			select {
			case got := <-trims:
				return got == job
			default:
				return false
			}
		})
	}
	tr.close()
	for range 100 * slack(1) {
		tr.granted("c", 1) // after the end: no one takes it, and nothing blocks
	}
}

// The longest names and a long history: what the server lists of them is more than
// a message may hold that a client sends.
func TestLongHistory(t *testing.T) {
	o := options(t)
	o["callTimeout"] = "30s"
	o["namespace"] = o["namespace"].(string) + strings.Repeat(".", 150)
	b := open(t, o)
	job := strings.Repeat("*", store.MaxNameBytes)
	const runs = 3000
	for from := int64(0); from < runs; from += 500 {
		var qs []store.ClaimRequest
		for slot := from; slot < from+500; slot++ {
			q := claimOf(job, noon+slot)
			q.HistorySize = store.MaxHistory
			qs = append(qs, q)
		}
		for i, r := range b.ClaimBatch(t.Context(), qs) {
			if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
				t.Fatalf("%d: %+v", i, r)
			}
		}
	}
	q := store.HistoryRequest{Job: job, Limit: store.MaxHistory}
	next := noon + int64(runs)
	for {
		a, err := b.History(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		if len(a.Attempts) > maxPage {
			t.Fatalf("a page of %d", len(a.Attempts))
		}
		for _, at := range a.Attempts {
			if next--; at.Slot != next {
				t.Fatalf("slot %d; want %d", at.Slot-noon, next-noon)
			}
		}
		if a.Next == "" {
			break
		}
		q.Page = a.Next
	}
	if next != noon {
		t.Errorf("%d runs are missing", next-noon)
	}
}
