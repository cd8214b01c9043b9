package redisstore

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// A server that is out of memory grants no new claims, but active runs can still be renewed,
// released and finished.
func TestOutOfMemory(t *testing.T) {
	srv := startServer(t)
	c := driver(t, srv.url())
	ctx := t.Context()
	limit := func(bytes string) {
		t.Helper()
		if err := c.ConfigSet(ctx, "maxmemory", bytes).Err(); err != nil {
			testerr.Fatal(t, err)
		}
	}

	for _, strategy := range strategies {
		o := options{"url": srv.url(), "namespace": strategy, "strategy": strategy}
		limit("0")
		b := open(t, o)
		q := claimNow("j")
		q2 := claimNow("j2")
		q3 := claimNow("j3")
		a := mustClaim(t, b, q, store.VerdictWon)
		a2 := mustClaim(t, b, q2, store.VerdictWon)

		limit("1")
		_, err := b.Claim(ctx, q3)
		if !errors.Is(err, store.ErrNotApplied) {
			t.Fatalf("%s: claim while the server is out of memory: %v; want ErrNotApplied", strategy, err)
		}
		wantWords(t, err.Error(), []string{"OOM", "maxmemory"})

		restarted := open(t, o) // a service must be able to restart
		mustFinish(t, restarted, finishOf(q, a, store.OutcomeFailed), true)
		if h := history(t, restarted, "j"); len(h) != 1 || h[0].Status != store.StatusFailed {
			t.Errorf("%s: history while the server is out of memory: %+v", strategy, h)
		}
		if strategy == strategyLease {
			h, err := b.Heartbeat(ctx, store.HeartbeatRequest{Job: "j2", Slot: q2.Slot, Token: a2.Token, Lease: time.Minute})
			if err != nil || !h.Renewed {
				t.Errorf("heartbeat while the server is out of memory: %+v, %v", h, err)
			}
			mustFinish(t, b, finishOf(q2, a2, store.OutcomeReleased), true)
			if u, err := b.Unfinished(ctx, store.UnfinishedRequest{}); err != nil || len(u.Runs) != 1 {
				t.Errorf("recall while the server is out of memory: %+v, %v", u, err)
			}
		}

		limit("0")
		mustClaim(t, b, q3, store.VerdictWon)
	}
}

// If the server's script cache is flushed, the backend resends the scripts, for single calls and
// within a batch.
func TestFlushedScriptsAreResent(t *testing.T) {
	o := fresh(t)
	b := open(t, o)
	c := driver(t, o["url"].(string))
	for round := range 5 {
		if err := c.ScriptFlush(t.Context()).Err(); err != nil {
			testerr.Fatal(t, err)
		}
		q := claimNow(fmt.Sprint("alone", round))
		a := mustClaim(t, b, q, store.VerdictWon)

		if err := c.ScriptFlush(t.Context()).Err(); err != nil {
			testerr.Fatal(t, err)
		}
		mustFinish(t, b, finishOf(q, a, store.OutcomeSuccess), true)

		if err := c.ScriptFlush(t.Context()).Err(); err != nil {
			testerr.Fatal(t, err)
		}
		// In a batch of one job, the order is kept.
		var qs []store.ClaimRequest
		for i := range 20 {
			q := claimNow(fmt.Sprint("batch", round))
			q.Instance = fmt.Sprint("i", i)
			qs = append(qs, q)
		}
		for i, r := range b.ClaimBatch(t.Context(), qs) {
			want := store.VerdictRunning
			if i == 0 {
				want = store.VerdictWon
			}
			if r.Err != nil || r.Answer.Verdict != want {
				t.Errorf("item %d after the script cache was flushed: %+v, %v; want %v", i, r.Answer, r.Err, want)
			}
		}
	}
}

// acked records the answers that a worker received for one run.
type acked struct {
	claim  store.ClaimRequest
	answer store.ClaimAnswer // zero if the outcome is unknown
	ended  bool              // the finish was recorded
	begun  bool              // a finish was sent
}

// workload is a set of workers that call a backend until they are stopped.
type workload struct {
	b        *redisBackend
	stop     chan struct{}
	results  [][]acked // per worker; valid after all have stopped
	wg       sync.WaitGroup
	answered atomic.Int64 // claims
	unknown  atomic.Int64 // claims and finishes
}

func startWork(b *redisBackend, workers int) *workload {
	w := &workload{b: b, stop: make(chan struct{}), results: make([][]acked, workers)}
	for i := range w.results {
		w.wg.Go(func() { w.results[i] = w.hammer(fmt.Sprint("w", i)) })
	}
	return w
}

// progress waits until more claims were answered.
func (w *workload) progress(t testing.TB) {
	t.Helper()
	const more = 30
	before := w.answered.Load()
	await.Until(t, fmt.Sprint(more, " more claims are answered"), func() bool { return w.answered.Load() >= before+more })
}

// end stops the workers and returns the answers that they received.
func (w *workload) end() []acked {
	close(w.stop)
	w.wg.Wait()
	return slices.Concat(w.results...)
}

// hammer claims runs of fresh jobs and finishes every other one.
func (w *workload) hammer(name string) (all []acked) {
	for n := 0; ; n++ {
		select {
		case <-w.stop:
			return all
		default:
		}

		run := acked{claim: claimNow(fmt.Sprint(name, "/", n))}
		run.claim.Lease = time.Hour // longer than the test
		a, err := w.b.Claim(bg, run.claim)
		switch {
		case errors.Is(err, store.ErrNotApplied):
			time.Sleep(time.Millisecond) // the driver dials again
			continue
		case err != nil:
			w.unknown.Add(1)
		default:
			w.answered.Add(1)
			run.answer = a
		}

		if err == nil && n%2 == 0 {
			f, err := w.b.Finish(bg, finishOf(run.claim, a, store.OutcomeSuccess))
			run.ended = err == nil && f.Recorded
			run.begun = !errors.Is(err, store.ErrNotApplied)
			if run.begun && err != nil {
				w.unknown.Add(1)
			}
		}
		all = append(all, run)
	}
}

// check verifies that the store agrees with the answers that the worker received.
func (run *acked) check(t *testing.T, b *redisBackend, lease bool) {
	t.Helper()
	if run.answer.Verdict != 0 && run.answer.Verdict != store.VerdictWon {
		t.Errorf("a fresh job's run was answered %+v", run.answer)
		return
	}

	switch {
	case run.ended:
		mustClaim(t, b, run.claim, store.VerdictFinished)
		if h := history(t, b, run.claim.Job); len(h) != 1 || h[0].Status != store.StatusSuccess || h[0].Token != run.answer.Token {
			t.Errorf("a recorded finish is reported as %+v; want one success with token %d", h, run.answer.Token)
		}
	case run.begun: // the finish may or may not have been applied
		if h := history(t, b, run.claim.Job); len(h) != 1 || h[0].Token != run.answer.Token {
			t.Errorf("a granted claim is reported as %+v", h)
		}
	default:
		a := mustClaim(t, b, run.claim, store.VerdictWon)
		if a.Attempt != 1 || (run.answer.Token != 0 && a.Token != run.answer.Token) {
			t.Errorf("a claim returned %+v, and its retry %+v", run.answer, a)
		}
		if h := history(t, b, run.claim.Job); len(h) != 1 {
			t.Errorf("one claim left %d attempts", len(h))
		}

		other := run.claim
		other.ID = store.NewClaimID()
		other.Instance = "another"
		other.After = 1
		want := store.VerdictFinished
		if lease {
			want = store.VerdictRunning
		}
		mustClaim(t, b, other, want)
	}
}

// A server that is killed or frozen during claims and finishes loses nothing that it acknowledged
// and grants nothing twice. The server runs with appendfsync always.
func TestServerCrashLosesNoAcknowledgedCall(t *testing.T) {
	faults := map[string]func(*testing.T, *proc){
		"killed": func(t *testing.T, p *proc) {
			p.kill(t)
			if err := p.start(); err != nil {
				inconclusive.Fatalf(t, "the server did not start: %v", err)
			}
		},
		"stopped": func(t *testing.T, p *proc) {
			p.pause(t)
			time.Sleep(600 * time.Millisecond) // longer than a call may take
			p.resume(t)
		},
	}
	for name, fault := range faults {
		for _, strategy := range strategies {
			t.Run(name+"/"+strategy, func(t *testing.T) {
				t.Parallel()
				srv := startServer(t, "--appendonly", "yes", "--appendfsync", "always")
				o := options{"url": srv.url(), "strategy": strategy}
				b := open(t, o.with(options{"callTimeout": "300ms"}))

				w := startWork(b, 8)
				for n := 0; n < 3 || w.unknown.Load() == 0; n++ {
					if n == 30 {
						t.Fatalf("none of %d faults interrupted a call", n)
					}
					w.progress(t)
					fault(t, srv)
				}
				w.progress(t)
				all := w.end()

				longTimeout := open(t, o)
				ended := 0
				for i := range all {
					if all[i].ended {
						ended++
					}
					all[i].check(t, longTimeout, strategy == strategyLease)
				}
				if ended == 0 {
					t.Error("no run ended")
				}
				t.Logf("%d claims, %d calls unknown, %d runs ended", len(all), w.unknown.Load(), ended)
			})
		}
	}
}

// Granted slots survive a rewrite of the append-only file and a restart. That includes strategy
// idmp, for which the rewrite omits trimmed entries.
func TestMemoryOutlastsARewrite(t *testing.T) {
	for _, strategy := range strategies {
		t.Run(strategy, func(t *testing.T) {
			srv := startServer(t, "--appendonly", "yes", "--appendfsync", "always")
			c := driver(t, srv.url())
			b := open(t, options{"url": srv.url(), "strategy": strategy, "maxSize": 20, "historySize": 20})

			base := claimNow("j")
			var qs []store.ClaimRequest
			for n := range int64(50) {
				q := base
				q.Slot += n
				q.ID = store.NewClaimID()
				q.HistorySize = 1
				q.Overlap = store.OverlapAllow
				qs = append(qs, q)
			}
			for i, r := range b.ClaimBatch(t.Context(), qs) {
				if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
					t.Fatalf("claim %d: %+v, %v", i, r.Answer, r.Err)
				}
			}

			if err := c.BgRewriteAOF(t.Context()).Err(); err != nil {
				testerr.Fatal(t, err)
			}
			await.Until(t, "the log is rewritten", func() bool {
				info, err := c.Info(t.Context(), "persistence").Result()
				p := parseInfo(info)
				return err == nil && p["aof_rewrite_in_progress"] == "0" && p["aof_rewrite_scheduled"] == "0"
			})

			srv.kill(t)
			if err := srv.start(); err != nil {
				inconclusive.Fatalf(t, "the server did not start: %v", err)
			}

			again := open(t, options{"url": srv.url(), "strategy": strategy, "maxSize": 20, "historySize": 20})
			for _, q := range qs[30:] { // the slots that every strategy in this test still remembers
				q.ID = store.NewClaimID()
				q.Instance = "another"
				if a, err := again.Claim(t.Context(), q); err != nil || a.Verdict == store.VerdictWon {
					t.Errorf("slot %d after the restart: %+v, %v; it was granted before", q.Slot, a, err)
				}
			}
		})
	}
}
