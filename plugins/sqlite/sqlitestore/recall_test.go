package sqlitestore

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
)

// TestHistorySizes tests the maximum history size, the maximum page size, and shrinking the
// history.
func TestHistorySizes(t *testing.T) {
	set := fastSettings(t)
	c := newClock(t, set.path, noon)
	b := open(t, set, c.use)
	size := store.MaxHistory
	if testing.Short() {
		size = 500
	}
	runs := size + 50

	claim := func(from, n, size int) {
		t.Helper()
		var qs []store.ClaimRequest
		for i := range n {
			q := claimOf("j", noon+int64(from+i))
			q.MaxEarly = time.Hour
			q.HistorySize = size
			q.Overlap = store.OverlapAllow
			q.Lease = time.Millisecond
			qs = append(qs, q)
		}

		var fs []store.FinishRequest
		for i, r := range b.ClaimBatch(t.Context(), qs) {
			if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
				t.Fatalf("claim %d = %+v, want won", from+i, r)
			}
			fs = append(fs, store.FinishRequest{Job: "j", Slot: qs[i].Slot, Token: r.Answer.Token, Outcome: store.OutcomeSuccess})
		}

		for _, r := range b.FinishBatch(t.Context(), fs) {
			if r.Err != nil || !r.Answer.Recorded {
				t.Fatalf("finish = %+v, want recorded", r)
			}
		}
	}

	for i := 0; i < runs; i += 5 { // keep few runs unfinished, because each claim reads them all
		claim(i, 5, size)
	}
	h := history(t, b, "j")
	if len(h) != size {
		t.Fatalf("%d attempts; want the newest %d", len(h), size)
	}
	if got, want := h[0].Slot, noon+int64(runs)-1; got != want {
		t.Errorf("the newest slot = %d, want %d", got, want)
	}
	if got, want := h[len(h)-1].Slot, noon+int64(runs-size); got != want {
		t.Errorf("the oldest slot = %d, want %d", got, want)
	}

	claim(runs, 1, 2)
	if h := history(t, b, "j"); len(h) != 2 || h[0].Slot != noon+int64(runs) {
		t.Errorf("after a claim with history size 2: %d attempts; want the newest 2", len(h))
	}
	checkFile(t, c.db)
}

// TestUnfinishedByName checks that Unfinished returns runs of the requested jobs only.
func TestUnfinishedByName(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	set.namespace = "other"
	other := open(t, set)
	now := time.Now().UnixMilli()
	for i, r := range b.ClaimBatch(t.Context(), claims(3000, now)) {
		if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
			t.Fatalf("claim %d = %+v, want won", i, r)
		}
	}

	var names []string
	for i := range 2000 {
		names = append(names, fmt.Sprint("j", 2*i)) // the 1500 below j3000 exist
	}
	rand.Shuffle(len(names), func(i, k int) { names[i], names[k] = names[k], names[i] })

	u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: append(names, names[:10]...)})
	if err != nil || len(u.Runs) != 1500 {
		t.Errorf("%d runs, %v; want 1500", len(u.Runs), err)
	}
	byJob := func(a, b store.UnfinishedRun) int { return strings.Compare(a.Job, b.Job) }
	if !slices.IsSortedFunc(u.Runs, byJob) {
		t.Error("the runs are not sorted by job")
	}

	if u, err := other.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil || len(u.Runs) != 0 || u.Now == 0 {
		t.Errorf("another namespace: %+v, %v; want the store's time and no runs", u, err)
	}
	mustClaim(t, other, claimOf("j0", now), store.VerdictWon)
}

// TestBadPage checks that an invalid page token is rejected.
func TestBadPage(t *testing.T) {
	var invalid *store.InvalidError
	_, err := open(t, testSettings(t)).History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1, Page: "1.1; DROP TABLE anarchon_job"})
	if !errors.As(err, &invalid) || invalid.Field != "page" {
		t.Errorf("got %v; want an InvalidError for the field page", err)
	}
}

// TestRecallBesideLock checks that reads do not wait for a write transaction.
func TestRecallBesideLock(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	mustClaim(t, b, claimOf("j", time.Now().UnixMilli()), store.VerdictWon)

	db := raw(t, set.path)
	mustExec(t, db, "BEGIN IMMEDIATE")
	begin := time.Now()
	u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{})
	if err != nil || len(u.Runs) != 1 {
		t.Errorf("unfinished: %+v, %v; want one run", u, err)
	}
	if h := history(t, b, "j"); len(h) != 1 {
		t.Errorf("history = %+v, want one attempt", h)
	}
	if took := time.Since(begin); took >= set.busy {
		inconclusive.Errorf(t, "took %v", took)
	}
}

// TestLongReader checks that a long read transaction does not delay writers, and that the
// write-ahead log shrinks to its limit afterwards.
func TestLongReader(t *testing.T) {
	set := testSettings(t)
	b := open(t, set)
	now := time.Now().UnixMilli()
	slot := now
	round := func() {
		t.Helper()
		slot++
		for i, r := range b.ClaimBatch(t.Context(), spread(slot)) {
			if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
				t.Fatalf("job %d: %+v", i, r)
			}
		}
	}
	round()

	reader := raw(t, set.path)
	mustExec(t, reader, "BEGIN")
	n := query[int](t, reader, "SELECT count(*) FROM anarchon_attempt")

	wal := func() int64 {
		t.Helper()
		return fileSize(t, set.path+"-wal")
	}
	for i := 0; wal() <= 2*walLimit; i++ {
		if i == 2000 {
			t.Fatalf("the log has %d bytes only", wal())
		}
		round()
	}
	if m := query[int](t, reader, "SELECT count(*) FROM anarchon_attempt"); m != n {
		t.Errorf("the reader saw %d attempts, then %d; want an unchanged snapshot", n, m)
	}

	mustExec(t, reader, "COMMIT")
	round() // its commit copies the log into the file
	round() // the next commit restarts the log
	if size := wal(); size > walLimit {
		t.Errorf("the log has %d bytes; want at most %d", size, walLimit)
	}
}

// spread claims enough jobs that their rows span many database pages.
func spread(slot int64) []store.ClaimRequest {
	var qs []store.ClaimRequest
	for i := range 64 {
		q := claimOf(fmt.Sprint(i, strings.Repeat("-", 150)), slot)
		q.MaxEarly = time.Hour
		q.Lease = time.Millisecond
		q.Overlap = store.OverlapAllow
		qs = append(qs, q)
	}
	return qs
}

// TestClock checks that the store's time is the host's time in milliseconds.
func TestClock(t *testing.T) {
	b := open(t, testSettings(t))
	last := int64(0)
	for range 50 {
		low := time.Now().UnixMilli()
		a, err := b.Heartbeat(t.Context(), store.HeartbeatRequest{Job: "j", Token: 1, Lease: time.Second})
		high := time.Now().UnixMilli()
		if err != nil {
			t.Fatalf("heartbeat: %v", err)
		}

		if a.Now < low || a.Now > high {
			t.Fatalf("Now = %d, want %d to %d", a.Now, low, high)
		}
		if a.Now < last {
			t.Fatalf("Now = %d, want at least that of the previous call, %d", a.Now, last)
		}
		last = a.Now
	}
}

// TestClockIsExact checks that the conversion from SQLite's floating-point seconds loses no
// millisecond.
func TestClockIsExact(t *testing.T) {
	db := raw(t, testSettings(t).path)
	expr := strings.Replace(storeNow, "'subsec'", "?, 'subsec'", 1)
	r := rand.New(rand.NewPCG(1, 2))
	for range 20_000 {
		want := r.Int64N(store.MaxSlot)
		text := store.Time(want).Format("2006-01-02 15:04:05.000")
		if got := query[int64](t, db, "SELECT "+expr, text); got != want {
			t.Fatalf("%s is %d; want %d", text, got, want)
		}
	}
}

// TestParametersAreCast checks that compared parameters are wrapped in a CAST; sqlFiles explains
// why.
func TestParametersAreCast(t *testing.T) {
	files, err := sqlFiles.ReadDir("sql")
	if err != nil {
		t.Fatal(err)
	}

	bare := regexp.MustCompile(`(?i)(=|<|>|\bLIMIT|\bIN|\bLIKE)\s*\(?\s*\?\d`)
	for _, f := range files {
		text := sqlText(strings.TrimSuffix(f.Name(), ".sql"), "0")
		if i := strings.Index(text, "WHERE"); i >= 0 {
			if m := bare.FindString(text[i:]); m != "" {
				t.Errorf("%s compares with a bare parameter: %q", f.Name(), m)
			}
		}
		if strings.Contains(text, "JOIN") && bare.MatchString(text) {
			t.Errorf("%s joins by a bare parameter", f.Name())
		}
	}
}
