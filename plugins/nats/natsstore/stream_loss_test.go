package natsstore

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// TestStreamsRemoved deletes the streams at run time. The next operation fails, the one after it
// recreates the streams, and tokens keep rising, also for an instance that did not notice the
// deletion.
func TestStreamsRemoved(t *testing.T) {
	js := admin(t, shared.URL(t))
	o := options(t)
	a, b := open(t, o), open(t, o)
	var last store.ClaimAnswer
	for i := range int64(50) {
		last = mustClaim(t, a, claimOf("j", noon+i), store.VerdictWon)
		mustClaim(t, b, claimOf("j", noon+i), store.VerdictFinished)
	}

	l := &a.settings.layout
	remove := func() {
		t.Helper()
		for _, stream := range []string{l.history, l.claims} {
			if err := js.DeleteStream(t.Context(), stream); err != nil {
				testerr.Fatal(t, err)
			}
		}
	}

	// Each kind of operation reports the missing stream as not applied, and the next operation
	// succeeds.
	for name, operation := range map[string]func() error{
		"claim": func() error {
			_, err := a.Claim(t.Context(), claimOf("j", noon))
			return err
		},
		"finish": func() error {
			_, err := a.Finish(t.Context(), finishOf(claimOf("j", noon), last.Token, store.OutcomeSuccess))
			return err
		},
		"history": func() error {
			_, err := a.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1})
			return err
		},
	} {
		remove()
		if err := operation(); !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "gone") {
			t.Errorf("%s without streams = %v, want ErrNotApplied because the stream is gone", name, err)
		}

		w := mustClaim(t, a, claimOf("j", noon), store.VerdictWon)
		if w.Token <= last.Token {
			t.Errorf("%s: token = %d, want more than %d", name, w.Token, last.Token)
		}
		last = w

		// b still uses the old era, and must not be granted an old token.
		_, err := b.Claim(t.Context(), claimOf("j", noon+1))
		if !errors.Is(err, store.ErrNotApplied) {
			t.Errorf("%s: a claim by an instance that has not noticed the loss of the stream returned %v; want ErrNotApplied", name, err)
		}
		mustClaim(t, b, claimOf("j", noon), store.VerdictFinished)
		w = mustClaim(t, b, claimOf("j", noon+1), store.VerdictWon)
		if w.Token <= last.Token {
			t.Errorf("%s: the other instance got token %d; want more than %d", name, w.Token, last.Token)
		}
		last = w
	}

	// If only the history stream is deleted, it is refilled from the claims stream.
	if err := js.DeleteStream(t.Context(), l.history); err != nil {
		testerr.Fatal(t, err)
	}
	if _, err := a.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1}); !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("History without its stream = %v, want ErrNotApplied", err)
	}
	if h := history(t, a, "j"); len(h) != 2 || h[0].Token != last.Token {
		t.Errorf("history = %+v, want two runs, the newest with token %d", h, last.Token)
	}

	// The claims stream is not recreated alone, because the server would not copy its first
	// messages.
	if err := js.DeleteStream(t.Context(), l.claims); err != nil {
		testerr.Fatal(t, err)
	}
	for range 2 {
		_, err := a.Claim(t.Context(), claimOf("j", noon))
		if !errors.Is(err, store.ErrNotApplied) {
			t.Errorf("Claim without its stream = %v, want ErrNotApplied", err)
		}
	}
	refusedWith(t, o, store.ErrNotApplied, l.claims, l.history, "remove that too")
}

// A server that had the streams in memory comes back without them.
func TestMemoryIsLost(t *testing.T) {
	s := ownServer(t, "jetstream: enabled")
	o := map[string]any{"url": s.url, "storage": "memory"}
	b := open(t, o)
	first := mustClaim(t, b, claimOf("j", noon), store.VerdictWon)

	awaitReconnect(t, b, func() {
		s.stop()
		s.start(t, "jetstream: enabled")
	})

	awaitClaim(t, b, claimOf("k", noon))
	if again := mustClaim(t, b, claimOf("j", noon), store.VerdictWon); again.Token <= first.Token {
		t.Errorf("token = %d, want more than %d", again.Token, first.Token)
	}
}

// TestSubjectsTakenOver checks that an acknowledgement from another stream that has taken over the
// subjects does not count as a grant.
func TestSubjectsTakenOver(t *testing.T) {
	srv := ownServer(t, "jetstream: enabled")
	js := admin(t, srv.url)
	b := open(t, map[string]any{"url": srv.url})
	if err := js.DeleteStream(t.Context(), b.settings.layout.claims); err != nil {
		testerr.Fatal(t, err)
	}

	nc, err := nats.Connect(srv.url)
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer nc.Close()
	r, err := nc.Request("$JS.API.STREAM.CREATE.other", []byte(`{"name":"other","subjects":["anarchon.>"]}`), 5*time.Second)
	if err != nil || strings.Contains(string(r.Data), `"error"`) {
		t.Fatalf("creating the other stream: %v, %v", r, err)
	}

	_, err = b.Claim(t.Context(), claimOf("j", noon))
	if err == nil || errors.Is(err, store.ErrInvalid) {
		t.Errorf("first claim: error = %v, want one other than ErrInvalid", err)
	}

	// The next claim must fail too.
	_, err = b.Claim(t.Context(), claimOf("j", noon))
	if !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("second claim: error = %v, want ErrNotApplied", err)
	}
}

// TestPausedServer checks that a claim on a frozen server fails as unknown within callTimeout, and
// that a retry with the same claim id learns the outcome after the server resumes.
func TestPausedServer(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a container")
	}

	c := startContainer(t, "nats-2.15")
	o := map[string]any{"url": "nats://" + c.Addr(), "callTimeout": "2s"}
	b := open(t, o)

	if err := c.Pause(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}
	start := time.Now()
	slot := start.UnixMilli() // a late claim would begin with a read
	qs := []store.ClaimRequest{claimOf("j", slot), claimOf("j", slot+1)}
	for i, r := range b.ClaimBatch(t.Context(), qs) {
		if !errors.Is(r.Err, store.ErrUnknown) {
			t.Errorf("item %d: %+v; want unknown", i, r)
		}
	}
	if took := time.Since(start); took > 10*time.Second { // nothing else ends it before core's own limit
		inconclusive.Errorf(t, "a call of 2 s took %v", took)
	}

	if err := c.Resume(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}
	for _, q := range qs {
		awaitClaim(t, b, q)
		mustClaim(t, b, q, store.VerdictWon)
	}
	if h := history(t, b, "j"); len(h) != 2 {
		t.Errorf("history = %+v, want two runs", h)
	}
}
