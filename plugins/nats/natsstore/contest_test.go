package natsstore

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

// contest runs many processes that claim the same slots while faults are injected into the store.
type contest struct {
	options          map[string]any
	processes, slots int
	faults           map[int]func() // maps a number of won slots to the fault to inject at that point
}

// gates returns the slots at which the processes wait for a signal: slot 0, and one slot halfway
// between each fault and the next. Waiting ensures that claims remain to be made after a fault,
// however long its injection takes.
func (c contest) gates() []int {
	at := slices.Sorted(maps.Keys(c.faults))
	gates := []int{0}
	for i, begin := range at {
		end := c.slots
		if i+1 < len(at) {
			end = at[i+1]
		}
		gates = append(gates, (begin+end)/2)
	}
	return gates
}

type result struct {
	again, unknown int             // number of retried claims, and how many of them had an unknown outcome
	pauses         []time.Duration // longest time without a grant, before the first fault and after each fault
}

// run fails the test unless each slot has exactly one winner, which matches the stored record. A
// claim that failed as not applied is retried with a new claim id, so a wrong classification shows
// up as a slot without a winner.
func (c contest) run(t *testing.T) result {
	t.Helper()
	options, err := json.Marshal(c.options)
	if err != nil {
		t.Fatal(err)
	}
	gates, err := json.Marshal(c.gates())
	if err != nil {
		t.Fatal(err)
	}
	var all []*child
	for i := range c.processes {
		all = append(all, spawn(t, string(options), fmt.Sprint("p", i), c.slots, string(gates)))
	}
	for _, p := range all {
		if got := p.line(); got != "ready" {
			t.Fatalf("child printed %q", got)
		}
	}
	pass := func() time.Time { // opens the next gate
		at := time.Now().Add(200 * time.Millisecond)
		for _, p := range all {
			fmt.Fprintln(p.stdin, at.UnixMilli())
		}
		return at
	}
	start := pass()
	lines := make(chan string)
	for _, p := range all {
		go func() {
			for line := range p.lines {
				lines <- line
			}
			lines <- ""
		}()
	}
	r := result{pauses: []time.Duration{0}}
	winners := make([][]string, c.slots)
	tokens := map[int64]int{}
	won, last := 0, start.UnixMilli()
	for ended := 0; ended < len(all); {
		line := <-lines
		word, rest, _ := strings.Cut(line, " ")
		switch word {
		case "":
			ended++
		case "again":
			r.again++
			if strings.HasSuffix(rest, "true") {
				r.unknown++
			}
		case "won":
			var slot int
			var token, at int64
			var instance string
			if _, err := fmt.Sscan(rest, &slot, &token, &instance, &at); err != nil {
				t.Fatalf("%q: %v", line, err)
			}
			winners[slot] = append(winners[slot], instance)
			tokens[token]++
			pause := &r.pauses[len(r.pauses)-1]
			*pause = max(*pause, time.Duration(at-last)*time.Millisecond)
			last = max(last, at)
			won++
			if f := c.faults[won]; f != nil {
				f()
				r.pauses = append(r.pauses, 0)
				pass()
			}
		}
	}
	for _, p := range all {
		if err := p.cmd.Wait(); err != nil {
			t.Errorf("child: %v: %s", err, p.err.String())
		}
	}
	names := map[string]bool{}
	for slot, w := range winners {
		if len(w) != 1 {
			t.Errorf("slot %d was won by %q; want exactly one winner", slot, w)
		}
		for _, name := range w {
			names[name] = true
		}
	}
	if len(tokens) != c.slots {
		t.Errorf("%d different tokens for %d slots", len(tokens), c.slots)
	}
	t.Logf("%d processes, %d claims in %v, including faults; %d retries, %d of them after an unknown outcome; longest gaps between grants %v; %d processes won something",
		c.processes, c.processes*c.slots, time.Since(start).Round(time.Millisecond), r.again, r.unknown, r.pauses, len(names))

	b := open(t, c.options)
	for slot, w := range winners {
		f := b.api.lastMessages(t.Context(), []lookup{{b.settings.layout.claims, b.settings.layout.slotSubject(eraOf(b), "j", noon+int64(slot))}})[0]
		if f.err != nil || f.storedRecord == nil || len(w) == 0 || f.Instance != w[0] || tokens[int64(f.tok)] != 1 {
			t.Fatalf("slot %d was won by %q; the stored record is %+v, %v; want one winner that matches the record", slot, w, f.storedRecord, f.err)
		}
	}
	return r
}
