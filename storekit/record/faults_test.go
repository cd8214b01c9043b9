package record

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// faultCase is a call whose round trips fail one at a time.
type faultCase struct {
	name    string
	prepare func(w *world) // may be nil
	call    func(ctx context.Context, b *backend) (answer string, err error)
	// recovers is set if the call may succeed without a read that failed. So may any step that has to
	// be repeated with more records.
	recovers bool
	// partial is set if the error's class does not describe the whole call.
	partial bool
}

// calling adapts a method of the backend. An invalid request counts as an answer.
func calling[Q, A any](method func(*backend, context.Context, Q) (A, error), q Q) func(context.Context, *backend) (string, error) {
	return func(ctx context.Context, b *backend) (string, error) {
		a, err := method(b, ctx, q)
		if errors.Is(err, store.ErrInvalid) {
			return err.Error(), nil
		}
		return fmt.Sprint(a), err
	}
}

// newFaultCases gives job j an open run and a history, whose next write flushes the cell.
func newFaultCases(w *world) []faultCase {
	running := newClaim("j", noon)
	idle := newClaim("idle", noon)
	token := mustWin(w, w.b, running).Token
	mustFinish(w, w.b, idle, mustWin(w, w.b, idle).Token)
	w.completeBuffered(noon+1, flushRecords, 100)
	record := store.ControlRecord{Key: "k", Value: "1"}
	mustPutControl(w.T, w.b, record)
	record.Version++

	trimming := newClaim("j", noon+100)
	reused := newClaim("other", noon)
	trimming.HistorySize = 2
	reused.ID = running.ID
	batch := []store.ClaimRequest{newClaim("j", noon+100), newClaim("idle", noon+1)}
	finish := store.FinishRequest{Job: "j", Slot: noon, Token: token, Outcome: store.OutcomeFailed, Error: "boom"}
	many := []string{"j"}
	for n := range readNamed {
		many = append(many, fmt.Sprint(n))
	}

	age := func(w *world) {
		mustFinish(w, w.b, running, token)
		w.now += hourMS
		if _, err := w.b.Heartbeat(w.Context(), store.HeartbeatRequest{Job: "j"}); err != nil { // leaves a confirming write
			w.Fatal(err)
		}
	}
	cfg := parseConfig(w.T, w.b, `{"namespace":"n"}`)

	return []faultCase{
		{name: "set up", prepare: func(w *world) { w.overwrite(formatKey, "") }, partial: true, call: func(ctx context.Context, b *backend) (string, error) {
			return "", b.Configure(ctx, cfg)
		}},
		{name: "grant", call: calling((*backend).Claim, trimming)},
		{name: "refusal", call: calling((*backend).Claim, newClaim("j", noon))},
		{name: "claim of an ended run", call: calling((*backend).Claim, newClaim("j", noon+1))},
		{name: "reused claim id", recovers: true, call: calling((*backend).Claim, reused)},
		{name: "batch", recovers: true, partial: true, call: func(ctx context.Context, b *backend) (string, error) {
			r := b.ClaimBatch(ctx, batch)
			return fmt.Sprint(r), errors.Join(r[0].Err, r[1].Err)
		}},
		{name: "heartbeat", call: calling((*backend).Heartbeat, store.HeartbeatRequest{Job: "j", Slot: noon, Token: token, Lease: time.Hour})},
		{name: "finish", call: calling((*backend).Finish, finish)},
		{name: "repeated finish", call: calling((*backend).Finish, store.FinishRequest{
			Job: "j", Slot: noon + 1, Token: token + 1, Outcome: store.OutcomeSuccess,
		})},
		{name: "pause", call: calling((*backend).Pause, store.PauseRequest{Job: "j", Until: store.Forever, By: "ann"})},
		{name: "history", call: calling((*backend).History, store.HistoryRequest{Job: "j", Limit: 100})},
		{name: "jobs", call: calling((*backend).Jobs, store.JobsRequest{Limit: 9})},
		{name: "open jobs", call: calling((*backend).Jobs, store.JobsRequest{Jobs: []string{"j"}, OpenSlot: noon})},
		{name: "unfinished", call: calling((*backend).Unfinished, store.UnfinishedRequest{Jobs: many})},
		{name: "get control", call: calling((*backend).GetControl, store.GetControlRequest{Keys: []string{"k"}})},
		{name: "list control", call: calling((*backend).GetControl, store.GetControlRequest{Limit: 9})},
		{name: "put control", call: calling((*backend).PutControl, store.PutControlRequest{Records: []store.ControlRecord{record}})},
		{name: "prune", prepare: age, call: calling((*backend).Prune, store.PruneRequest{
			Before: noon + 1000, Jobs: []store.PruneJob{{Job: "j", Record: record}},
		})},
		{name: "prune without a record", prepare: age, call: calling((*backend).Prune, store.PruneRequest{
			Before: noon + 1000, Jobs: []store.PruneJob{{Job: "idle"}},
		})},
		{name: "remove", partial: true, call: func(ctx context.Context, b *backend) (string, error) { return "", b.Remove(ctx, cfg) }},
	}
}

// fault describes how a round trip fails.
type fault struct {
	name    string
	err     error
	applied bool // the store performs the round trip, and a read returns its data with the error
}

var (
	errInjected = errors.New("injected fault")
	faults      = []fault{
		{name: "request lost", err: errInjected},
		{name: "response lost", err: errInjected, applied: true},
		{name: "rejected", err: fmt.Errorf("%w: %w", store.ErrNotApplied, errInjected)},
	}
)

// faultRun is the outcome of a call in a copy of a world.
type faultRun struct {
	*world
	trips        []trip
	maybeWritten bool
	answer       string
	err          error
}

// run makes the call in a copy of base, and fails the round trip at. With contended, another writer
// changes the revision of a job or control record before the call first writes it, and each read of
// the clock returns a time just before the last write, unless it follows such a read.
func (c faultCase) run(base *world, contended bool, at trip, f fault) *faultRun {
	r := &faultRun{world: base.clone()}
	var mu sync.Mutex
	b := r.backend(func(t trip, call func() error) error {
		if t.method != "Step" { // a step contains its commit
			mu.Lock()
			defer mu.Unlock()
		}
		r.trips = append(r.trips, t)

		isFirstWrite := t.method == "Set" && t.n == 1
		isOddTrip := t.n%2 == 1
		switch {
		case !contended:
		case isFirstWrite && !isClaim(t.key) && !strings.HasPrefix(t.key, "run."):
			r.rev++
			r.cells[t.key] = Cell{Record: Record{t.key, r.cells[t.key].Data}, Rev: r.rev, Time: r.cells[t.key].Time}
		case t.method == "Now" && isOddTrip != strings.HasPrefix(c.name, "prune"): // Prune first reads only the clock
			r.now--
			defer func() { r.now++ }()
		}

		err := f.err
		if t != at {
			err = call()
		} else if f.applied {
			_ = call()
		}

		isRejected := errors.Is(err, store.ErrNotApplied) || errors.Is(err, ErrChanged)
		if t.writes() && !isRejected {
			r.maybeWritten = true
		}
		return err
	})

	ctx, cancel := context.WithTimeout(base.Context(), time.Minute)
	defer cancel()
	r.answer, r.err = c.call(ctx, b)
	return r
}

// Each round trip of each call fails in turn. The call must report the cause in the right class, and
// repeating the call must have the same effect as if nothing had failed. -short omits the contended
// calls, which use the same goroutines.
func TestEveryRoundTripMayFail(t *testing.T) {
	leaveRaceToNightly(t)
	onEveryKind(t, func(t *testing.T, w *world) {
		for _, c := range newFaultCases(w) {
			base := w.clone()
			if c.prepare != nil {
				c.prepare(base)
			}
			for _, contended := range []bool{false, true} {
				if !contended || (w.kind != kindSteps && !testing.Short()) {
					c.failEachTrip(t, base, contended)
				}
			}
		}
	})
}

func (c faultCase) failEachTrip(t *testing.T, base *world, contended bool) {
	want := c.run(base, contended, trip{}, fault{}) // without a fault
	if want.err != nil {
		t.Fatalf("%s, contended %t: %v", c.name, contended, want.err)
	}

	before, after := base.observe(), want.observe()
	kinds := map[string]int{}
	for _, at := range want.trips {
		kind, _, _ := strings.Cut(at.key, ".")
		kinds[at.method+kind]++
		if kinds[at.method+kind] > 2 && (kind == "run" || kind == "claim") {
			continue // a flush treats all of its records alike
		}

		for _, f := range faults {
			got := c.run(base, contended, at, f)
			fail := func(format string, args ...any) {
				t.Fatalf("%s, contended %t, %v %s: %s", c.name, contended, at, f.name, fmt.Sprintf(format, args...))
			}
			mayRecover := c.recovers || (at.method == "Step" && f.applied)
			hasSameAnswer := got.err == nil && got.answer == want.answer

			switch {
			case !slices.Contains(got.trips, at): // concurrent jobs interleaved differently
			case mayRecover && hasSameAnswer && got.observe() == after: // the call recovered
			case got.err == nil || !strings.Contains(got.err.Error(), errInjected.Error()):
				fail("got %s, %v; want the store's error", got.answer, got.err)
			case c.partial: // the class of the error cannot be checked
			case store.IsUnknown(got.err) && !got.maybeWritten:
				fail("got %v; want ErrNotApplied, because nothing was written", got.err)
			case !store.IsUnknown(got.err) && got.observe() != before:
				fail("got %v, but the call changed the store", got.err)
			}

			if !got.maybeWritten {
				continue
			}
			if _, err := c.call(t.Context(), got.b); err != nil || got.observe() != after {
				fail("the repeated call returned %v and left\n%s\nwant\n%s", err, got.observe(), after)
			}
		}
	}
}

// leaveRaceToNightly keeps a test that enumerates many cases out of the race detector's run before a
// merge, which is the only run of make check with -short.
func leaveRaceToNightly(t *testing.T) {
	t.Helper()
	if testing.Short() {
		tier.Nightly(t, "repeats many cases under the race detector")
	}
}
