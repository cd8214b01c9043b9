package record

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// The reads and writes of a call do not grow with the history.
func TestCostsWithHistory(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: fills the longest history, one call at a time")
	}

	m := newMemory(noon)
	b := open(t, m, "n")
	type cost struct{ reads, writes, bytes int }
	var baseline [3]cost
	for n := range store.MaxHistory + 10 {
		var costs [3]cost
		q := newClaim("j", noon+int64(n))
		q.HistorySize = store.MaxHistory
		a := mustWin(t, b, q)
		costs[0] = cost{reads: m.reads, writes: m.writes, bytes: m.bytes}
		if r, err := b.Heartbeat(t.Context(), store.HeartbeatRequest{Job: "j", Slot: q.Slot, Token: a.Token, Lease: time.Minute}); err != nil || !r.Renewed {
			t.Fatalf("Heartbeat = %+v, %v; want it renewed", r, err)
		}
		costs[1] = cost{reads: m.reads, writes: m.writes, bytes: m.bytes}
		mustFinish(t, b, q, a.Token)
		costs[2] = cost{reads: m.reads, writes: m.writes, bytes: m.bytes}

		if n == 10 {
			baseline = costs
			t.Logf("grant, heartbeat, finish: %+v", costs)
		}
		for i, c := range costs {
			// Allow for one trimmed run and longer numbers.
			hasGrown := c.reads > baseline[i].reads || c.writes > baseline[i].writes+1 || c.bytes > baseline[i].bytes+20
			if n > 10 && hasGrown {
				t.Fatalf("with a history of %d runs a call costs %+v; with 10 it costs %+v", n, c, baseline[i])
			}
		}
	}

	h, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: store.MaxHistory})
	if err != nil || len(h.Attempts) != store.MaxHistory || h.Next != "" {
		t.Errorf("the history has %d attempts, and more %q, %v; want %d", len(h.Attempts), h.Next, err, store.MaxHistory)
	}

	// A smaller HistorySize takes effect over several steps; no single step trims thousands of
	// runs.
	for n := range store.MaxHistory/maxTrimRuns + 1 {
		q := newClaim("j", noon+20_000+int64(n))
		mustFinish(t, b, q, mustWin(t, b, q).Token)
		if m.writes > 2*maxTrimRuns {
			t.Fatalf("a step writes %d records", m.writes)
		}
	}

	if h, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1000}); err != nil || len(h.Attempts) != 100 {
		t.Errorf("the history has %d attempts, %v; want 100", len(h.Attempts), err)
	}
	if n := len(m.keys); n != 102 {
		t.Errorf("%d records are left; want the format, the job and 100 runs", n)
	}
}

// The outcome is unknown only if something may have been written.
func TestErrorClasses(t *testing.T) {
	broken := errors.New("connection reset")
	for name, test := range map[string]struct {
		before  error
		after   error
		written bool
		unknown bool
	}{
		"no connection":            {before: broken},
		"response to COMMIT lost":  {after: broken, written: true, unknown: true},
		"COMMIT lost":              {after: broken, unknown: true},
		"store reports a rollback": {after: fmt.Errorf("%w: %w", store.ErrNotApplied, broken)},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMemory(noon)
			b := open(t, m, "n")
			q := newClaim("j", noon)
			m.before = func() error { return test.before }
			m.after = func(write func()) error {
				if test.written {
					write()
				}
				return test.after
			}

			a, err := b.Claim(t.Context(), q)
			if !errors.Is(err, broken) || store.IsUnknown(err) != test.unknown || a != (store.ClaimAnswer{}) {
				t.Errorf("got %+v, %v, unknown %v; want the store's error, unknown %v", a, err, store.IsUnknown(err), test.unknown)
			}

			m.before = nil
			m.after = nil
			if a := mustWin(t, b, q); a.Attempt != 1 {
				t.Errorf("the same claim again: %+v; want attempt 1", a)
			}
		})
	}
}

// errorSwallower is a faulty Store whose Step discards the error of decide.
type errorSwallower struct{ *memory }

func (f errorSwallower) Step(ctx context.Context, lock []string, read []Range, decide Decide) error {
	refused := false
	err := f.memory.Step(ctx, lock, read, func(found []Record, now int64) (write []Record, err error) {
		write, err = decide(found, now)
		refused = err != nil
		return write, err
	})
	if refused {
		return nil
	}
	return err
}

// If a step read too little and wrote nothing, it reports no grant, even if the store discards the
// error.
func TestStepDiscardsDecideError(t *testing.T) {
	m := newMemory(noon)
	b := open(t, errorSwallower{m}, "n")
	for n := range int64(3) {
		q := newClaim("j", noon+n)
		mustFinish(t, b, q, mustWin(t, b, q).Token)
	}

	q := newClaim("j", noon+3)
	q.HistorySize = 1 // three runs must be trimmed, which a claim's first read does not cover
	mustWin(t, b, q)
	if a, err := b.Claim(t.Context(), newClaim("j", noon+3)); err != nil || a.Verdict != store.VerdictRunning {
		t.Errorf("another instance's claim of a granted slot: %+v, %v; want it running", a, err)
	}
}

// A step that the store rolled back is retried with fresh records and a fresh time.
func TestRolledBackStepIsRetried(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	tries := 0
	m.after = func(write func()) error {
		tries++
		if tries < 4 {
			m.now++
			return fmt.Errorf("deadlock: %w", ErrAgain)
		}
		write()
		return nil
	}

	if a := mustWin(t, b, newClaim("j", noon)); a.Token != noon+3 || tries != 4 {
		t.Errorf("after %d tries: %+v; want the time of the fourth try", tries, a)
	}

	m.after = func(func()) error { return ErrAgain }
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := b.Claim(ctx, newClaim("k", noon)); !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("rolled back until the deadline: %v; want ErrNotApplied", err)
	}
}

// A damaged record affects only its own job, and the error names its key.
func TestDamage(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	for _, job := range []string{"bad", "good"} {
		mustWin(t, b, newClaim(job, noon))
	}

	intact := m.records["job.n.bad"]
	firstRun := intact[strings.Index(intact, `"runs":[`)+len(`"runs":[`) : strings.Index(intact, `}]`)+1]
	for name, text := range map[string]string{
		"half":            intact[:len(intact)/2],
		"empty":           `{}`,
		"another job's":   m.records["job.n.good"],
		"no newest slot":  strings.Replace(intact, `"newest"`, `"was"`, 1),
		"a word":          strings.Replace(intact, `"running"`, `"runing"`, 1),
		"run twice":       strings.Replace(intact, `"runs":[{`, `"runs":[`+firstRun+`,{`, 1),
		"no array":        strings.Replace(intact, `"runs":[`, `"runs":7,"x":[`, 1),
		"attempt zero":    strings.Replace(intact, `"attempt":1`, `"attempt":0`, 1),
		"a newer format":  strings.Replace(intact, `"format":1`, `"format":2`, 1),
		"more after it":   intact + "{}",
		"null for a run":  strings.Replace(intact, `"runs":[`, `"runs":[null,`, 1),
		"a list in place": "[]",
	} {
		t.Run(name, func(t *testing.T) {
			m.records["job.n.bad"] = text
			results := b.ClaimBatch(t.Context(), []store.ClaimRequest{newClaim("bad", noon+1), newClaim("good", noon)})
			if err := results[0].Err; !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "job.n.bad") {
				t.Errorf("a claim: %v; want not applied, and the record's key", err)
			}
			if r := results[1]; r.Err != nil || r.Answer.Verdict != store.VerdictRunning {
				t.Errorf("claim of the undamaged job in the same batch: %+v", r)
			}

			if u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil || len(u.Runs) != 1 {
				t.Errorf("recall of all: %+v, %v; want the good job's run", u, err)
			}
			if _, err := b.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: []string{"bad"}}); err == nil || !strings.Contains(err.Error(), "job.n.bad") {
				t.Errorf("recall of the damaged job: %v; want the record's key in the error", err)
			}
			if m.records["job.n.bad"] != text {
				t.Error("the record was overwritten")
			}
		})
	}
}

// Keys and values are human-readable.
func TestRecordsAreReadable(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "default")
	q := newClaim("invoices/nightly", noon)
	q.Instance = "web-1 <eu>"
	mustFinish(t, b, q, mustWin(t, b, q).Token)
	q.Slot, q.ID = noon+1000, store.NewClaimID()
	mustWin(t, b, q)

	for key, words := range map[string][]string{
		"format":                       {"1"},
		"job.default.invoices/nightly": {`"job":"invoices/nightly"`, `"newest":"2026-09-21T14:13:21.000Z"`, `"status":"running"`, `"holder":"web-1 <eu>"`},
		"run.default.invoices/nightly.2026-09-21.14-13-20.000.000001": {`"slot":"2026-09-21T14:13:20.000Z"`, `"status":"success"`, `"format":1`},
		"claim.default." + q.ID.String():                              {`"job":"invoices/nightly"`},
	} {
		for _, word := range words {
			if !strings.Contains(m.records[key], word) {
				t.Errorf("%s: %s\nwant it to contain %s", key, m.records[key], word)
			}
		}
	}

	if len(m.keys) != 4 {
		t.Errorf("the store holds %q", m.keys)
	}
}

func TestTamper(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	q := newClaim("j", noon)
	mustFinish(t, b, q, mustWin(t, b, q).Token)
	p := plugin(m)
	run := func(what string) string {
		t.Helper()
		var out bytes.Buffer
		if err := tamper(t.Context(), p, what, strings.NewReader(`{"namespace":"n"}`), &out); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}

	before := run("dump")
	if fields := strings.Fields(run("unknown")); len(fields) != 2 || run("dump") == before {
		t.Errorf("unknown fields: %q", fields)
	}

	mustWin(t, b, newClaim("j", noon+1))
	if !strings.Contains(m.records["job.n.j"], `"later1":{"a":[1]}`) {
		t.Errorf("an unknown field was lost: %s", m.records["job.n.j"])
	}

	run("newer")
	if m.records["format"] != "2" {
		t.Error("the format is not newer")
	}
	if err := b.ensureFormat(t.Context()); !errors.Is(err, store.ErrStoreFormat) {
		t.Errorf("a newer format: %v", err)
	}

	run("clear")
	if len(m.keys) != 1 {
		t.Errorf("records after clear: %q; want only the format record", m.keys)
	}
}

// Different names have different keys, even if case is ignored.
func TestKeys(t *testing.T) {
	seen := map[string]string{}
	long := strings.Repeat("ä", 99)
	for _, name := range []string{
		"a", "A", "a.b", "a-b", "a/b", "a=2eb", "a b", "=", "==", "\x00",
		long, long + "a", long + "b", strings.ToUpper(long), strings.Repeat("a", 100), strings.Repeat("a", 101),
	} {
		key := spaceOf("n").job(name)
		if key != strings.ToLower(key) {
			t.Errorf("%q has the key %s, want lower case", name, key)
		}
		if n := len(runKey(key, store.MaxSlot, 1<<30)); n > 250 {
			t.Errorf("%q has a run key of %d bytes, want at most 250", name, n)
		}
		if other, there := seen[key]; there {
			t.Errorf("%q and %q share the key %s", name, other, key)
		}
		seen[key] = name
	}

	if a, b := spaceOf("a").job("b.c"), spaceOf("a.b").job("c"); a == b {
		t.Errorf("two namespaces share %s", a)
	}

	for _, slot := range []int64{store.MinSlot, -1, 0, 1, noon, store.MaxSlot} {
		if k := runKey("job.n.j", slot, 7); slotOf(k, "run.n.j.") != slotKey(slot) || len(slotKey(slot)) != len(slotText) {
			t.Errorf("slot %d: %s", slot, k)
		}
	}
}

// Most stores run steps for different jobs concurrently, so reuse of a claim id for two jobs is
// detected only if both steps lock the id.
func TestLocks(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	q, r := newClaim("b", noon), newClaim("a", noon)
	b.ClaimBatch(t.Context(), []store.ClaimRequest{q, r, q})
	want := []string{spaceOf("n").claim(q.ID), spaceOf("n").claim(r.ID), "job.n.a", "job.n.b"}
	slices.Sort(want)
	if !slices.Equal(m.lock, want) {
		t.Errorf("two claims lock %q; want %q", m.lock, want)
	}

	mustFinish(t, b, q, store.Token(noon))
	if !slices.Equal(m.lock, []string{"job.n.b"}) {
		t.Errorf("a finish locks %q; want its job", m.lock)
	}
}

// A job can be paused and resumed before its first grant.
func TestPauseBeforeTheFirstGrant(t *testing.T) {
	for name, s := range map[string]Store{"steps": newMemory(noon), "cells": Steps(newCells(noon))} {
		b := open(t, s, "n")
		for _, until := range []int64{store.Forever, 0} {
			if _, err := b.Pause(t.Context(), store.PauseRequest{Job: "j", Until: until, By: "ann"}); err != nil {
				t.Fatalf("%s: until %d: %v", name, until, err)
			}
		}

		if a, err := b.Jobs(t.Context(), store.JobsRequest{Jobs: []string{"j"}}); err != nil || len(a.Jobs) != 1 || a.Jobs[0].Pause.Until != noon {
			t.Errorf("%s: the job's state is %+v, %v", name, a.Jobs, err)
		}
		mustWin(t, b, newClaim("j", noon))
	}
}

// The last two gaps are stored in the field that every version with gaps knows, and older gaps in a
// separate field.
func TestOlderGaps(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	run := func(slot int64) {
		t.Helper()
		m.now = slot
		q := newClaim("j", slot)
		mustFinish(t, b, q, mustWin(t, b, q).Token)
	}

	const hour = int64(time.Hour / time.Millisecond)
	for _, slot := range []int64{noon, noon + 20*hour, noon + 24*hour, noon + 25*hour, noon + 33*hour} {
		run(slot)
	}

	var doc jobDoc
	if err := unmarshal([]byte(m.records["job.n.j"]), &doc); err != nil {
		t.Fatal(err)
	}
	if len(doc.Gaps) != 4 || len(doc.OlderGaps) != 4 {
		t.Fatalf("Gaps = %v and OlderGaps = %v, want four times in each", doc.Gaps, doc.OlderGaps)
	}

	run(noon + 26*hour) // the clock was ahead
	run(noon + 27*hour)
}

// If several instances set a store up concurrently, one writes the format and the others accept it.
func TestConcurrentFormatCreation(t *testing.T) {
	m := newMemory(noon)
	m.after = func(write func()) error {
		m.after = nil
		write() // as if another instance had written it
		return fmt.Errorf("%w: the record already exists", ErrAgain)
	}
	mustWin(t, open(t, m, "n"), newClaim("j", noon))
}

// A claim of a run that has just ended gets the outcome from the job's record, in one step. A stale
// outcome, which an older version leaves behind, is ignored.
func TestOutcomeAvoidsHistoryRead(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	steps := 0
	m.before = func() error {
		steps++
		return nil
	}
	checkOutcome := func(slot int64, inSteps int) {
		t.Helper()
		steps = 0
		a, err := b.Claim(t.Context(), newClaim("j", slot))
		if err != nil {
			t.Fatal(err)
		}
		if a.Verdict != store.VerdictFinished || a.Status != store.StatusSuccess {
			t.Errorf("Claim = %+v, want finished with success", a)
		}
		if steps != inSteps {
			t.Errorf("the claim took %d steps, want %d", steps, inSteps)
		}
	}

	for n := range int64(2) {
		q := newClaim("j", noon+n)
		mustFinish(t, b, q, mustWin(t, b, q).Token)
		checkOutcome(q.Slot, 1)
	}
	checkOutcome(noon, 2) // an older slot needs a second step, which reads the history

	// So does the newest slot if its outcome is missing or stale.
	known, _, _ := strings.Cut(m.records["job.n.j"], `,"outcomeOf"`)
	for _, rest := range []string{`}`, fmt.Sprintf(`,"outcome":"failed","outcomeOf":%d}`, noon)} {
		m.records["job.n.j"] = known + rest
		checkOutcome(noon+1, 2)
	}
}
