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

// What a call reads and writes does not grow with the history.
func TestCostsWithHistory(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	type cost struct{ reads, writes, bytes int }
	var few [3]cost
	for n := range store.MaxHistory + 10 {
		var costs [3]cost
		q := ask("j", noon+int64(n))
		q.HistorySize = store.MaxHistory
		a := win(t, b, q)
		costs[0] = cost{m.reads, m.writes, m.bytes}
		if r, err := b.Heartbeat(t.Context(), store.HeartbeatRequest{Job: "j", Slot: q.Slot, Token: a.Token, Lease: time.Minute}); err != nil || !r.Renewed {
			t.Fatal(r, err)
		}
		costs[1] = cost{m.reads, m.writes, m.bytes}
		end(t, b, q, a.Token)
		costs[2] = cost{m.reads, m.writes, m.bytes}
		if n == 10 {
			few = costs
			t.Logf("grant, heartbeat, finish: %+v", costs)
		}
		for i, c := range costs {
			if n > 10 && (c.reads > few[i].reads || c.writes > few[i].writes+1 || c.bytes > few[i].bytes+20) { // a run is dropped, a number has more digits
				t.Fatalf("with a history of %d runs a call costs %+v; with 10 it costs %+v", n, c, few[i])
			}
		}
	}
	if h, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: store.MaxHistory}); err != nil || len(h.Attempts) != store.MaxHistory || h.Next != "" {
		t.Errorf("the history has %d attempts, and more %q, %v; want %d", len(h.Attempts), h.Next, err, store.MaxHistory)
	}
	// A job that wants less is rid of it after a while; no step drops thousands.
	for n := range store.MaxHistory/trimMost + 1 {
		q := ask("j", noon+20_000+int64(n))
		end(t, b, q, win(t, b, q).Token)
		if m.writes > 2*trimMost {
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

// Only what may have been written is unknown.
func TestErrorClasses(t *testing.T) {
	broken := errors.New("connection reset")
	for name, test := range map[string]struct {
		before  error
		after   error
		written bool
		unknown bool
	}{
		"no connection":                  {before: broken},
		"the answer to COMMIT lost":      {after: broken, written: true, unknown: true},
		"COMMIT lost":                    {after: broken, unknown: true},
		"rolled back, as the store says": {after: fmt.Errorf("%w: %w", store.ErrNotApplied, broken)},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMemory(noon)
			b := open(t, m, "n")
			q := ask("j", noon)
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
			m.before, m.after = nil, nil
			if a := win(t, b, q); a.Attempt != 1 {
				t.Errorf("the same claim again: %+v; want attempt 1", a)
			}
		})
	}
}

// forgiving keeps decide's errors to itself, as a careless Step does.
type forgiving struct{ *memory }

func (f forgiving) Step(ctx context.Context, lock []string, read []Range, decide Decide) error {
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

// Nothing is told as granted that a step did not write since it had read too little.
func TestStepKeepsErrorToItself(t *testing.T) {
	m := newMemory(noon)
	b := open(t, forgiving{m}, "n")
	for n := range int64(3) {
		q := ask("j", noon+n)
		end(t, b, q, win(t, b, q).Token)
	}
	q := ask("j", noon+3)
	q.HistorySize = 1 // three runs are to be dropped, which a claim does not read at first
	win(t, b, q)
	if a, err := b.Claim(t.Context(), ask("j", noon+3)); err != nil || a.Verdict != store.VerdictRunning {
		t.Errorf("a slot that was granted, asked for by another instance: %+v, %v; want it running", a, err)
	}
}

// A step that the store undid is done again, on what is there then.
func TestUndone(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	tries := 0
	m.after = func(write func()) error {
		if tries++; tries < 4 {
			m.now++
			return fmt.Errorf("deadlock: %w", ErrAgain)
		}
		write()
		return nil
	}
	if a := win(t, b, ask("j", noon)); a.Token != noon+3 || tries != 4 {
		t.Errorf("after %d tries: %+v; want the fourth's time", tries, a)
	}
	m.after = func(func()) error { return ErrAgain }
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if _, err := b.Claim(ctx, ask("k", noon)); !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("undone until the end: %v; want not applied", err)
	}
}

// A record that can't be read costs its own job, and the error names it.
func TestDamage(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	for _, job := range []string{"bad", "good"} {
		win(t, b, ask(job, noon))
	}
	sound := m.records["job.n.bad"]
	for name, text := range map[string]string{
		"half":            sound[:len(sound)/2],
		"empty":           `{}`,
		"another job's":   m.records["job.n.good"],
		"no newest slot":  strings.Replace(sound, `"newest"`, `"was"`, 1),
		"a word":          strings.Replace(sound, `"running"`, `"runing"`, 1),
		"run twice":       strings.Replace(sound, `"runs":[{`, `"runs":[`+sound[strings.Index(sound, `"runs":[`)+8:strings.Index(sound, `}]`)+1]+`,{`, 1),
		"no array":        strings.Replace(sound, `"runs":[`, `"runs":7,"x":[`, 1),
		"attempt zero":    strings.Replace(sound, `"attempt":1`, `"attempt":0`, 1),
		"a newer format":  strings.Replace(sound, `"format":1`, `"format":2`, 1),
		"more after it":   sound + "{}",
		"null for a run":  strings.Replace(sound, `"runs":[`, `"runs":[null,`, 1),
		"a list in place": "[]",
	} {
		t.Run(name, func(t *testing.T) {
			m.records["job.n.bad"] = text
			results := b.ClaimBatch(t.Context(), []store.ClaimRequest{ask("bad", noon+1), ask("good", noon)})
			if err := results[0].Err; !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "job.n.bad") {
				t.Errorf("a claim: %v; want not applied, and the record's key", err)
			}
			if r := results[1]; r.Err != nil || r.Answer.Verdict != store.VerdictRunning {
				t.Errorf("its neighbour: %+v", r)
			}
			if u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil || len(u.Runs) != 1 {
				t.Errorf("recall of all: %+v, %v; want the good job's run", u, err)
			}
			if _, err := b.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: []string{"bad"}}); err == nil || !strings.Contains(err.Error(), "job.n.bad") {
				t.Errorf("recall of the bad one: %v; want the record's key", err)
			}
			if m.records["job.n.bad"] != text {
				t.Error("it was written over")
			}
		})
	}
}

// What lies in the store is for people, too.
func TestReadable(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "default")
	q := ask("invoices/nightly", noon)
	q.Instance = "web-1 <eu>"
	end(t, b, q, win(t, b, q).Token)
	q.Slot, q.ID = noon+1000, store.NewClaimID()
	win(t, b, q)
	for key, words := range map[string][]string{
		"format":                       {"1"},
		"job.default.invoices/nightly": {`"job":"invoices/nightly"`, `"newest":"2026-09-21T14:13:21.000Z"`, `"status":"running"`, `"holder":"web-1 <eu>"`},
		"run.default.invoices/nightly.2026-09-21.14-13-20.000.000001": {`"slot":"2026-09-21T14:13:20.000Z"`, `"status":"success"`, `"format":1`},
		"claim.default." + q.ID.String():                              {`"job":"invoices/nightly"`},
	} {
		for _, word := range words {
			if !strings.Contains(m.records[key], word) {
				t.Errorf("%s: %s\nwant in it %s", key, m.records[key], word)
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
	q := ask("j", noon)
	end(t, b, q, win(t, b, q).Token)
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
	win(t, b, ask("j", noon+1))
	if !strings.Contains(m.records["job.n.j"], `"later1":{"a":[1]}`) {
		t.Errorf("an unknown field is gone: %s", m.records["job.n.j"])
	}
	if run("newer"); m.records["format"] != "2" {
		t.Error("the format is not newer")
	}
	if err := b.prepare(t.Context()); !errors.Is(err, store.ErrStoreFormat) {
		t.Errorf("a newer format: %v", err)
	}
	if run("clear"); len(m.keys) != 1 {
		t.Errorf("after clear there is %q; want the format", m.keys)
	}
}

// Keys of different names differ, also where case is ignored.
func TestKeys(t *testing.T) {
	seen := map[string]string{}
	long := strings.Repeat("ä", 99)
	for _, name := range []string{"a", "A", "a.b", "a-b", "a/b", "a=2eb", "a b", "=", "==", "\x00", long, long + "a", long + "b", strings.ToUpper(long), strings.Repeat("a", 100), strings.Repeat("a", 101)} {
		key := strings.ToLower(spaceOf("n").job(name))
		if other, there := seen[key]; there || len(runKey(key, store.MaxSlot, 1<<30)) > 250 || spaceOf("n").job(name) != key {
			t.Errorf("%q: key %s, as %q", name, key, other)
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

// Steps for different jobs go on at the same time in most stores. One claim id for two jobs
// is seen only if both wait for the id.
func TestLocks(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	q, r := ask("b", noon), ask("a", noon)
	b.ClaimBatch(t.Context(), []store.ClaimRequest{q, r, q})
	want := []string{spaceOf("n").claim(q.ID), spaceOf("n").claim(r.ID), "job.n.a", "job.n.b"}
	slices.Sort(want)
	if !slices.Equal(m.lock, want) {
		t.Errorf("two claims lock %q; want %q", m.lock, want)
	}
	if end(t, b, q, store.Token(noon)); !slices.Equal(m.lock, []string{"job.n.b"}) {
		t.Errorf("a finish locks %q; want its job", m.lock)
	}
}

// A job may be paused, and the pause ended, before anything was granted of it.
func TestPauseBeforeTheFirstGrant(t *testing.T) {
	for name, s := range map[string]Store{"steps": newMemory(noon), "cells": Steps(newCells(noon))} {
		b := open(t, s, "n")
		for _, until := range []int64{store.Forever, 0} {
			if _, err := b.Pause(t.Context(), store.PauseRequest{Job: "j", Until: until, By: "ann"}); err != nil {
				t.Fatalf("%s: until %d: %v", name, until, err)
			}
		}
		if a, err := b.Jobs(t.Context(), store.JobsRequest{Jobs: []string{"j"}}); err != nil || len(a.Jobs) != 1 || a.Jobs[0].Pause.Until != noon {
			t.Errorf("%s: the job reads %+v, %v", name, a.Jobs, err)
		}
		win(t, b, ask("j", noon))
	}
}

// TestOlderGaps: a record has a place for two gaps, which each version with gaps knows, and
// one for the others.
func TestOlderGaps(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	run := func(slot int64) {
		t.Helper()
		m.now = slot
		q := ask("j", slot)
		end(t, b, q, win(t, b, q).Token)
	}
	const hour = int64(time.Hour / time.Millisecond)
	for _, slot := range []int64{noon, noon + 20*hour, noon + 24*hour, noon + 25*hour, noon + 33*hour} {
		run(slot)
	}
	var doc jobDoc
	if err := unmarshal([]byte(m.records["job.n.j"]), &doc); err != nil || len(doc.Gaps) != 4 || len(doc.OlderGaps) != 4 {
		t.Fatalf("%v, %s", err, m.records["job.n.j"])
	}
	run(noon + 26*hour) // the clock was ahead
	run(noon + 27*hour)
}

// TestFormatOfAnother: of many who set a store up at once one writes the format, and the others
// take it.
func TestFormatOfAnother(t *testing.T) {
	m := newMemory(noon)
	m.after = func(write func()) error {
		m.after = nil
		write() // the other's
		return fmt.Errorf("%w: there is one by now", ErrAgain)
	}
	win(t, open(t, m, "n"), ask("j", noon))
}

// A claim of a run that has just ended is told how by the job's record, in one step. What a
// version left there that does not keep it up is not believed.
func TestOutcome(t *testing.T) {
	m := newMemory(noon)
	b := open(t, m, "n")
	steps := 0
	m.before = func() error { steps++; return nil }
	told := func(slot int64, inSteps int) {
		t.Helper()
		steps = 0
		if a, err := b.Claim(t.Context(), ask("j", slot)); err != nil || a.Verdict != store.VerdictFinished || a.Status != store.StatusSuccess || steps != inSteps {
			t.Errorf("%+v, %v in %d steps; want a success, in %d", a, err, steps, inSteps)
		}
	}
	for n := range int64(2) {
		q := ask("j", noon+n)
		end(t, b, q, win(t, b, q).Token)
		told(q.Slot, 1)
	}
	told(noon, 2)
	known, _, _ := strings.Cut(m.records["job.n.j"], `,"outcomeOf"`)
	for _, rest := range []string{`}`, fmt.Sprintf(`,"outcome":"failed","outcomeOf":%d}`, noon)} {
		m.records["job.n.j"] = known + rest
		told(noon+1, 2)
	}
}
