package rabbitmqstore

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/await"
	"github.com/anarchon-go/anarchon/internal/inconclusive"
)

func hostOf(url string) string { return strings.TrimPrefix(url, "amqp://") }

// TestLostAnswers: a claim whose answer is lost is unknown, and asked again with
// the same claim id, through this or another process, it is won.
func TestLostAnswers(t *testing.T) {
	t.Parallel()
	url := brokerURL(t)
	o := fresh(t, url)
	p := newProxy(t, hostOf(url))
	b, other := open(t, o.with("url", "amqp://"+p.Addr()).with("callTimeout", "500ms")), open(t, o)
	connected := func() {
		t.Helper()
		await.Until(t, "the connection", func() bool {
			_, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1})
			return err == nil
		})
	}
	for i, asked := range []store.Store{b, other, b} {
		connected()
		q := claimOf("j", int64(i))
		p.swallows.Store(true)
		if a, err := b.Claim(t.Context(), q); !errors.Is(err, store.ErrUnknown) {
			t.Fatalf("a claim whose answer is lost: %+v, %v", a, err)
		}
		p.swallows.Store(false)
		p.Disconnect()
		if a := await.Answer(t, asked.Claim, q); a.Verdict != store.VerdictWon {
			t.Fatalf("asked again: %+v", a)
		}
		mustClaim(t, other, claimOf("j", int64(i)), store.VerdictFinished)
		f := finishOf(q, store.OutcomeFailed)
		connected()
		p.swallows.Store(true)
		if _, err := b.Finish(t.Context(), f); !errors.Is(err, store.ErrUnknown) {
			t.Fatalf("a finish whose answer is lost: %v", err)
		}
		p.swallows.Store(false)
		p.Disconnect()
		mustFinish(t, other, f, true)
		f.Outcome = store.OutcomeSuccess
		mustFinish(t, other, f, false)
	}
	a, err := other.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 10})
	if err != nil || len(a.Attempts) != 3 {
		t.Errorf("history is %+v, %v", a, err)
	}
}

// TestNotSent: without a connection nothing is sent, and that is said.
func TestNotSent(t *testing.T) {
	t.Parallel()
	url := brokerURL(t)
	p := newProxy(t, hostOf(url))
	b := open(t, fresh(t, url).with("url", "amqp://"+p.Addr()).with("callTimeout", "200ms"))
	p.Stop()
	await.Until(t, "the loss of the connection", func() bool {
		_, err := b.Claim(t.Context(), claimOf("j", 1))
		return errors.Is(err, store.ErrNotApplied) && strings.Contains(err.Error(), "no connection")
	})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := b.Claim(ctx, claimOf("j", 1)); !errors.Is(err, store.ErrNotApplied) {
		t.Error(err)
	}
}

// TestRestarts: the log outlives the broker, killed or stopped, for those who
// stay and for those who come; a log that was deleted is made anew.
func TestRestarts(t *testing.T) {
	c := broker(t)
	o := fresh(t, urlOf(c)).with("callTimeout", "2s")
	stays := open(t, o)
	won, ended := claimOf("j", 1), claimOf("j", 2)
	mustClaim(t, stays, won, store.VerdictWon)
	mustClaim(t, stays, ended, store.VerdictWon)
	mustFinish(t, stays, finishOf(ended, store.OutcomeSuccess), true)
	check := func(b *Backend) {
		t.Helper()
		if a := await.Answer(t, b.Claim, won); a.Verdict != store.VerdictWon {
			t.Errorf("the winner asked again: %+v", a)
		}
		if a := await.Answer(t, b.Claim, claimOf("j", 1)); a.Verdict != store.VerdictFinished || a.Status != store.StatusRunning {
			t.Errorf("another asker: %+v", a)
		}
		if a := await.Answer(t, b.Claim, claimOf("j", 2)); a.Verdict != store.VerdictFinished || a.Status != store.StatusSuccess {
			t.Errorf("of the run that ended: %+v", a)
		}
	}
	// Stopped as by its operator first, and not killed at the end of the patience:
	// a broker killed within moments of its very first stream forgets that it has
	// streams; see docs/rabbitmq.md.
	start := time.Now()
	if err := c.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(start); took > 25*time.Second {
		inconclusive.Errorf(t, "the broker took %v to stop; its image does not hand it the signal", took)
	}
	if err := c.Again(t.Context()); err != nil {
		t.Fatal(err)
	}
	check(stays)
	check(open(t, o))
	if err := errors.Join(c.Kill(t.Context()), c.Again(t.Context())); err != nil {
		t.Fatal(err)
	}
	check(stays)
	check(open(t, o))

	ch := driver(t, urlOf(c))
	if _, err := ch.QueueDelete(LogName(o["namespace"].(string)), false, false, false); err != nil {
		t.Fatal(err)
	}
	if a := await.Answer(t, stays.Claim, claimOf("j", 3)); a.Verdict != store.VerdictWon {
		t.Errorf("after the log was deleted: %+v", a)
	}
	if a := await.Answer(t, open(t, o).Claim, claimOf("j", 3)); a.Verdict != store.VerdictFinished {
		t.Errorf("through another process: %+v", a)
	}
}

// TestAnotherLogInItsPlace: a log that was deleted and has grown again while we
// were away is not taken for the old one, whether it is longer by now or shorter.
func TestAnotherLogInItsPlace(t *testing.T) {
	t.Run("longer", func(t *testing.T) { anotherLog(t, 1, 9) })
	t.Run("shorter", func(t *testing.T) { anotherLog(t, 9, 1) })
}

// anotherLog deletes a log of so many claims, and lets another one grow.
func anotherLog(t *testing.T, before, after int64) {
	t.Parallel()
	url := brokerURL(t)
	o := fresh(t, url)
	p := newProxy(t, hostOf(url))
	away, log, err := configure(t, o.with("url", "amqp://"+p.Addr()).with("callTimeout", "2s"))
	if err != nil {
		t.Fatal(err)
	}
	defer away.Close(context.Background())
	for slot := range before {
		mustClaim(t, away, claimOf("j", 1+slot), store.VerdictWon)
	}
	p.swallows.Store(true)
	p.Disconnect()
	ch := driver(t, url)
	if _, err := ch.QueueDelete(LogName(o["namespace"].(string)), false, false, false); err != nil {
		t.Fatal(err)
	}
	there := open(t, o)
	for slot := range after {
		mustClaim(t, there, claimOf("j", 100+slot), store.VerdictWon)
	}
	p.swallows.Store(false)
	p.Disconnect()
	if a := await.Answer(t, away.Claim, claimOf("j", 100)); a.Verdict != store.VerdictFinished {
		t.Errorf("a slot of the new log: %+v", a)
	}
	if a := await.Answer(t, away.Claim, claimOf("j", 1)); a.Verdict != store.VerdictWon {
		t.Errorf("a slot that only the old log had: %+v", a)
	}
	if !strings.Contains(log.String(), "was deleted while this plugin used it") {
		t.Error("that claims were forgotten is not said")
	}
}

// TestPausedBroker: calls are bounded, and end as unknown.
func TestPausedBroker(t *testing.T) {
	c := broker(t)
	b := open(t, fresh(t, urlOf(c)).with("callTimeout", "500ms"))
	if err := c.Pause(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Resume(context.Background()) }) // it goes on already, if all is well
	q, start := claimOf("j", 1), time.Now()
	_, err := b.Claim(t.Context(), q)
	if took := time.Since(start); took > 5*time.Second {
		inconclusive.Errorf(t, "a call to a broker that is frozen took %v", took)
	}
	wantError(t, err, store.ErrUnknown, []string{"callTimeout"})
	if err := c.Resume(t.Context()); err != nil {
		t.Fatal(err)
	}
	if a := await.Answer(t, b.Claim, q); a.Verdict != store.VerdictWon {
		t.Errorf("%+v", a)
	}
}

// TestLogHangs: a broker that is alive and says nothing of the log, as while the log's
// leader hangs, keeps no plugin from ending.
func TestLogHangs(t *testing.T) {
	c := broker(t)
	p := newProxy(t, c.Addr())
	b, _, err := configure(t, fresh(t, "amqp://"+p.Addr()).with("slotTtl", "1s").with("callTimeout", "100ms"))
	if err != nil {
		t.Fatal(err)
	}
	p.alive.Store(true)
	p.swallows.Store(true)
	await.Until(t, "a look at the log that gets no answer", func() bool { return p.lost.Load() > 0 })
	closed := make(chan struct{})
	go func() {
		b.Close(context.Background())
		close(closed)
	}()
	select {
	case <-closed:
	case <-time.After(30 * time.Second):
		t.Error("the plugin waits for the broker's answer")
	}
	p.swallows.Store(false)
}

// TestBlocked: a broker short of memory takes no claims; the first is unknown,
// the others are not sent, and both say why.
func TestBlocked(t *testing.T) {
	c := broker(t)
	b := open(t, fresh(t, urlOf(c)).with("callTimeout", "2s"))
	t.Cleanup(func() {
		_, _ = c.Exec(context.Background(), "rabbitmqctl", "-q", "set_vm_memory_high_watermark", "0.6")
	})
	ctl(t, c, "set_vm_memory_high_watermark", "0.00001")
	q := claimOf("j", 1)
	// The broker looks at its memory now and then, and speaks of it at a publish.
	await.Until(t, "a claim that is caught by the alarm", func() bool {
		_, err := b.Claim(t.Context(), q)
		if err == nil {
			q = claimOf("j", q.Slot+1)
			return false
		}
		return errors.Is(err, store.ErrUnknown) && strings.Contains(err.Error(), "blocks publishers") && strings.Contains(err.Error(), "memory")
	})
	_, err := b.Claim(t.Context(), claimOf("j", 1000))
	wantError(t, err, store.ErrNotApplied, []string{"blocks publishers", "alarms"})
	refuse(t, fresh(t, urlOf(c)).with("callTimeout", "1s"), store.ErrNotApplied, "blocks publishers", "memory")
	ctl(t, c, "set_vm_memory_high_watermark", "0.6")
	if a := await.Answer(t, b.Claim, q); a.Verdict != store.VerdictWon {
		t.Errorf("%+v", a)
	}
	if a := await.Answer(t, b.Claim, claimOf("j", 1000)); a.Verdict != store.VerdictWon {
		t.Errorf("%+v", a)
	}
}

// TestRefusedMarks: a plugin that may read and no longer write says so, and does not
// have the whole log delivered each time it tries again.
func TestRefusedMarks(t *testing.T) {
	c := broker(t)
	ctl(t, c, "add_user", "mute", "s3cret")
	ctl(t, c, "set_permissions", "mute", ".*", ".*", ".*")
	p := newProxy(t, c.Addr())
	o := fresh(t, "amqp://"+c.Addr())
	b := open(t, o.with("url", "amqp://mute:s3cret@"+p.Addr()).with("callTimeout", "2s"))
	const size = 300 * store.MaxErrorLength
	for slot := range int64(size / store.MaxErrorLength) {
		q := claimOf("j", slot)
		mustClaim(t, b, q, store.VerdictWon)
		f := finishOf(q, store.OutcomeFailed)
		f.Error = strings.Repeat("x", store.MaxErrorLength)
		mustFinish(t, b, f, true)
	}
	ctl(t, c, "set_permissions", "mute", ".*", "", ".*")
	p.Disconnect()
	await.Until(t, "the refusal", func() bool {
		_, err := b.Claim(t.Context(), claimOf("j", 1000))
		return errors.Is(err, store.ErrNotApplied) && strings.Contains(err.Error(), "permission write")
	})
	tries, said := p.Accepted(), p.said.Load()
	await.Until(t, "three more attempts", func() bool { return p.Accepted() > tries+3 })
	if n := p.said.Load() - said; n > size {
		t.Errorf("the broker sent %d bytes for three attempts; the log has some %d", n, size)
	}
	ctl(t, c, "set_permissions", "mute", ".*", ".*", ".*")
	if a := await.Answer(t, b.Claim, claimOf("j", 1000)); a.Verdict != store.VerdictWon {
		t.Errorf("%+v", a)
	}
	if a := await.Answer(t, b.Claim, claimOf("j", 1)); a.Verdict != store.VerdictFinished || a.Status != store.StatusFailed {
		t.Errorf("%+v", a)
	}
}

// TestNoLeaks: a backend that was closed leaves nothing behind, here or in the
// broker, but the log.
func TestNoLeaks(t *testing.T) {
	c := broker(t)
	o := fresh(t, urlOf(c))
	ignore := goleak.IgnoreCurrent()
	for range 3 {
		b, _, err := configure(t, o)
		if err != nil {
			t.Fatal(err)
		}
		for slot := range int64(20) {
			q := claimOf("j", slot)
			if a := await.Answer(t, b.Claim, q); a.Verdict == store.VerdictWon {
				mustFinish(t, b, finishOf(q, store.OutcomeSuccess), true)
			}
		}
		if n := len(b.link.session.flights); n != 0 {
			t.Errorf("%d records are under way after the last answer", n)
		}
		if err := b.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}
	goleak.VerifyNone(t, ignore)
	await.Until(t, "the broker to see the connections end", func() bool { return strings.TrimSpace(ctl(t, c, "list_connections", "pid")) == "" })
	if out := ctl(t, c, "list_queues", "name"); strings.Count(out, o["namespace"].(string)) != 1 {
		t.Errorf("queues of this namespace: %q; want its log alone", out)
	}
}
