package postgresstore

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// If a call's rows arrive without the confirmation of its commit, the outcome is unknown, and the call
// can be repeated. The conformance suite drops only whole responses.
func TestLostConfirmationOfCommit(t *testing.T) {
	set := testSettings(t)
	direct := open(t, set)
	through, p := newProxy(t, set)
	through.poolSize = 1
	through.heartbeatPoolSize = 1
	through.callTimeout = 3 * time.Second
	b := open(t, through)
	q := claimOf("j", time.Now().UnixMilli())

	warm := func() {
		t.Helper()
		// Prepare the statements first, so that the fault hits the call itself.
		if _, err := b.Claim(t.Context(), claimOf("warm", q.Slot)); err != nil {
			testerr.Fatal(t, err)
		}
		if _, err := b.Heartbeat(t.Context(), store.HeartbeatRequest{Job: "warm", Slot: q.Slot, Token: 1, Lease: time.Minute}); err != nil {
			testerr.Fatal(t, err)
		}
		mustFinish(t, b, store.FinishRequest{Job: "warm", Slot: q.Slot, Token: 1, Outcome: store.OutcomeFailed}, false)
	}

	// Call send with the fault, expect an unknown outcome, and then call again without the fault.
	loseAndRepeat := func(what string, send func() error, again func() error) {
		t.Helper()
		for end := time.Now().Add(time.Minute); ; {
			begin := time.Now()
			warm()
			idle := time.Since(begin)
			p.inject(swallowCommit)
			err := send()

			// The pool pings connections that were idle for a second. After a stall of the
			// machine the fault may hit that ping, so try again.
			if !errors.Is(err, store.ErrUnknown) && idle > time.Second/2 && time.Now().Before(end) {
				p.inject(none)
				continue
			}
			if !errors.Is(err, store.ErrUnknown) {
				t.Fatalf("%s whose confirmation was dropped: %v; want ErrUnknown", what, err)
			}
			break
		}

		<-p.struck
		p.inject(none)
		if err := again(); err != nil {
			t.Fatalf("%s again: %v", what, err)
		}
	}

	var token store.Token
	claim := func() error {
		_, err := b.Claim(t.Context(), q)
		return err
	}
	loseAndRepeat("claim", claim, func() error {
		token = mustClaim(t, direct, q, store.VerdictWon).Token
		if again := mustClaim(t, b, q, store.VerdictWon); again.Token != token || again.Attempt != 1 {
			t.Errorf("got %+v; want token %d", again, token)
		}
		return nil
	})

	beat := func() error {
		a, err := b.Heartbeat(t.Context(), store.HeartbeatRequest{Job: "j", Slot: q.Slot, Token: token, Lease: time.Minute})
		if err == nil && !a.Renewed {
			err = errors.New("lost")
		}
		return err
	}
	loseAndRepeat("heartbeat", beat, beat)

	finish := func() error {
		a, err := b.Finish(t.Context(), store.FinishRequest{Job: "j", Slot: q.Slot, Token: token, Outcome: store.OutcomeSuccess})
		if err == nil && !a.Recorded {
			err = errors.New("lost")
		}
		return err
	}
	loseAndRepeat("finish", finish, finish)

	if h := history(t, direct, "j"); len(h) != 1 || h[0].Status != store.StatusSuccess {
		t.Errorf("history %+v; want one attempt, a success", h)
	}
}

// A call whose context ends before it starts, or while it waits for a connection, is not applied.
// If the context ends while the call waits for a lock, the outcome is unknown.
func TestCancelledCall(t *testing.T) {
	set := testSettings(t)
	set.poolSize = 1
	set.callTimeout = 5 * time.Second
	b := open(t, set)
	a := newAdmin(t, set)
	q := claimOf("j", time.Now().UnixMilli())

	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	_, err1 := b.Claim(cancelled, q)
	_, err2 := b.Unfinished(cancelled, store.UnfinishedRequest{})
	_, err3 := b.History(cancelled, store.HistoryRequest{Job: "j", Limit: 1})
	for _, err := range []error{err1, err2, err3} {
		if !errors.Is(err, store.ErrNotApplied) || !errors.Is(err, context.Canceled) {
			t.Errorf("got %v; want ErrNotApplied, cancelled", err)
		}
	}

	// A claim that waits for a lock occupies the only connection for claims.
	mustClaim(t, b, claimOf("stuck", q.Slot), store.VerdictWon)
	tx := a.hold("SELECT FROM job FOR UPDATE")
	defer tx.Rollback(context.Background())
	stuck := claimOf("stuck", q.Slot+1)
	stuck.Overlap = store.OverlapAllow
	ctx, cancel := context.WithCancel(t.Context())
	answers := make(chan error, 1)
	go func() {
		_, err := b.Claim(ctx, stuck)
		answers <- err
	}()
	awaitBlocked(a, 1)

	short, cancelShort := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancelShort()
	if _, err := b.Claim(short, q); !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("cancelled while waiting for a connection: %v; want ErrNotApplied", err)
	}

	cancel()
	if err := <-answers; !errors.Is(err, store.ErrUnknown) {
		t.Errorf("canceled while waiting for the lock: %v; want ErrUnknown", err)
	}

	// The statement continues until callTimeout, and does not hold up a finish. The driver then
	// cancels it on the server, so it cannot take effect later.
	mustFinish(t, b, store.FinishRequest{Job: "other", Slot: q.Slot, Token: 1, Outcome: store.OutcomeFailed}, false)
	awaitBlocked(a, 0)
	if err := tx.Rollback(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}

	mustClaim(t, b, q, store.VerdictWon)
	for _, h := range history(t, b, "stuck") {
		if h.Slot == stuck.Slot {
			t.Errorf("the abandoned claim was granted: %+v", h)
		}
	}
}

// A call to an unresponsive server ends after callTimeout, even if the caller has no deadline.
func TestDeadline(t *testing.T) {
	set := testSettings(t)
	through, p := newProxy(t, set)
	through.callTimeout = 2 * time.Second
	b := open(t, through)
	q := claimOf("j", time.Now().UnixMilli())
	mustClaim(t, b, q, store.VerdictWon)

	p.inject(swallowAndHang)
	begin := time.Now()
	_, err := b.Claim(t.Context(), q)
	if !errors.Is(err, store.ErrUnknown) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v; want unknown, too late", err)
	}
	if took := time.Since(begin); took < through.callTimeout {
		t.Errorf("took %v; want at least %v", took, through.callTimeout)
	} else if took > through.callTimeout+10*time.Second {
		inconclusive.Errorf(t, "took %v; want about %v", took, through.callTimeout)
	}

	p.inject(none)
	mustClaim(t, b, q, store.VerdictWon)
}
