package status

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// history is an in-memory store with runs at times that the test chooses.
type history struct {
	t     testing.TB
	clock *coretest.Clock
	*coretest.Store
}

func newHistory(t testing.TB) history {
	clock := coretest.NewClock(time.Time{})
	return history{t: t, clock: clock, Store: coretest.NewStore(store.KindLease, coretest.WithClock(clock))}
}

// run describes an attempt of a job: its start delay, duration and outcome.
type run struct {
	job, schedule string
	slot          time.Time
	on            string        // the instance
	late, took    time.Duration // if took is 0, the run stays in progress
	outcome       store.Outcome // if 0, the runner dies after took
	text          string        // the error
	after         int           // the attempt that it follows
	lease         time.Duration
	byHand        bool
}

func (h history) run(r run) {
	h.t.Helper()
	began := r.slot.Add(r.late)
	h.clock.Set(began)
	req := store.ClaimRequest{
		Job: r.job, Slot: r.slot.UnixMilli(), ID: store.NewClaimID(), Instance: r.on, Reason: store.ReasonScheduled, Lease: 30 * time.Second,
		MaxLate: time.Hour, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 1000, Schedule: r.schedule, After: r.after, ByHand: r.byHand,
	}
	if r.lease != 0 {
		req.Lease = r.lease
	}
	if r.after > 0 {
		req.Reason = store.ReasonTakeover
	}

	ctx := context.Background()
	won, err := h.Claim(ctx, req)
	if err != nil || won.Verdict != store.VerdictWon {
		h.t.Fatalf("claim of %s at %v = %v, %v; want a grant", r.job, r.slot, won, err)
	}

	for spent := time.Duration(0); spent < r.took; spent += 5 * time.Second {
		h.clock.Set(began.Add(spent))
		if _, err := h.Heartbeat(ctx, store.HeartbeatRequest{Job: r.job, Slot: req.Slot, Token: won.Token, Lease: req.Lease}); err != nil {
			h.t.Fatal(err)
		}
	}

	h.clock.Set(began.Add(r.took))
	if r.took == 0 || r.outcome == 0 {
		return
	}
	if _, err := h.Finish(ctx, store.FinishRequest{Job: r.job, Slot: req.Slot, Token: won.Token, Outcome: r.outcome, Error: r.text}); err != nil {
		h.t.Fatal(err)
	}
}

// renew renews the leases that are older than a heartbeat, as their runners would.
func (h history) renew(ctx context.Context) error {
	held, err := h.Unfinished(ctx, store.UnfinishedRequest{})
	for _, r := range held.Runs {
		if r.Left > 25*time.Second {
			continue
		}
		if _, err := h.Heartbeat(ctx, store.HeartbeatRequest{Job: r.Job, Slot: r.Slot, Token: r.Token, Lease: 30 * time.Second}); err != nil {
			return err
		}
	}
	return err
}

// series describes the successful runs of a job, up to its latest slot.
type series struct {
	every   time.Duration // between slots; 0 if only the latest slot has run
	took    time.Duration // on average
	earlier int           // the number of slots before the latest
	missed  []int         // the slots that did not run, counted back from the latest
}

// typicalStore returns a store with a realistic service's jobs as of now. Most runs succeeded.
func typicalStore(t testing.TB, now time.Time) history {
	h := newHistory(t)
	random := rand.New(rand.NewPCG(1, 2))
	hosts := []string{"shop-7d9f-x2k4q", "shop-7d9f-p8r2m", "shop-7d9f-v6t9c"}
	host := func() string { return hosts[random.IntN(3)] }

	succeed := func(job, schedule string, s series) {
		last := now.Truncate(s.every)
		if s.every == 0 {
			last = overview.Schedule(schedule).Prev(now)
		}

		for i := s.earlier; i >= 0; i-- {
			if slices.Contains(s.missed, i) {
				continue
			}

			slot := last.Add(-time.Duration(i) * s.every)
			r := run{job: job, schedule: schedule, slot: slot, on: host(), outcome: store.OutcomeSuccess}
			r.late = time.Duration(random.IntN(1900)) * time.Millisecond
			r.took = time.Duration(float64(s.took) * (0.5 + random.Float64()))
			if since := now.Sub(slot); since < r.late+r.took+time.Second {
				if since < 3*time.Second {
					continue
				}
				r.took = since - r.late
				r.outcome = 0 // still in progress
			}
			h.run(r)
		}
	}

	succeed("mail/send-queue", "*/5 * * * * Europe/Athens", series{every: 5 * time.Minute, took: 12 * time.Second, earlier: 40})
	succeed("search/reindex", "0 * * * * UTC", series{every: time.Hour, took: 11 * time.Minute, earlier: 30, missed: []int{9, 10}})
	succeed("sessions/sweep", "every 10m", series{every: 10 * time.Minute, took: 900 * time.Millisecond, earlier: 40})
	succeed("rates/fetch", "*/15 * * * * UTC", series{every: 15 * time.Minute, took: 2 * time.Second, earlier: 40})
	succeed("reports/quarterly", "0 6 1 1,4,7,10 * UTC", series{took: time.Minute})

	day := now.Add(-3 * time.Hour).Truncate(24 * time.Hour) // the last night that has ended
	for i := 9; i >= 0; i-- {
		h.run(run{
			job: "backup/database", schedule: "0 1 * * * UTC", slot: day.AddDate(0, 0, -i).Add(time.Hour),
			on: host(), late: time.Second, took: 25 * time.Minute, outcome: store.OutcomeSuccess,
		})
		if i == 0 || i == 4 {
			continue // last night's invoices are added below, and those of four nights earlier were missed
		}
		h.run(run{
			job: "invoices/nightly", schedule: "30 2 * * * Europe/Athens", slot: day.AddDate(0, 0, -i).Add(30 * time.Minute),
			on: host(), late: time.Second, took: 4 * time.Minute, outcome: store.OutcomeSuccess,
		})
	}

	// Last night the invoices' first runner died, and the second one failed.
	night := day.Add(30 * time.Minute)
	h.run(run{
		job: "invoices/nightly", schedule: "30 2 * * * Europe/Athens", slot: night,
		on: hosts[0], late: 800 * time.Millisecond, took: 95 * time.Second,
	})
	h.run(run{
		job: "invoices/nightly", schedule: "30 2 * * * Europe/Athens", slot: night,
		on: hosts[1], late: 126 * time.Second, took: 3 * time.Minute, outcome: store.OutcomeFailed, after: 1,
		text: "render invoice 20419: template \"de\": no such customer group: wholesale\nafter 1204 of 3377 invoices",
	})

	// A thumbnail run is in progress.
	current := now.Truncate(20 * time.Minute)
	for i := 12; i >= 1; i-- {
		h.run(run{
			job: "images/thumbnails", schedule: "every 20m", slot: current.Add(time.Duration(-i) * 20 * time.Minute),
			on: host(), late: time.Second, took: time.Duration(2+i%5) * time.Minute, outcome: store.OutcomeSuccess,
		})
	}
	h.run(run{
		job: "images/thumbnails", schedule: "every 20m", slot: current,
		on: hosts[2], late: 1500 * time.Millisecond, took: now.Sub(current) - 2*time.Second,
	})

	h.clock.Set(now.Add(-40 * time.Minute))
	pause := store.PauseRequest{
		Job:   "rates/fetch",
		Until: now.Add(3 * time.Hour).UnixMilli(),
		By:    "kim",
		Why:   "the bank changes its interface",
	}
	if _, err := h.Pause(context.Background(), pause); err != nil {
		t.Fatal(err)
	}

	h.clock.Set(now)
	return h
}

// largeStore returns a store with the given numbers of jobs and runs per job.
func largeStore(t testing.TB, now time.Time, jobs, runs int) history {
	h := newHistory(t)
	for i := range jobs {
		schedule := fmt.Sprintf("%d * * * * UTC", i%60)
		slot := now.Truncate(time.Hour).Add(time.Duration(i%60) * time.Minute)
		if slot.After(now) {
			slot = slot.Add(-time.Hour)
		}

		for n := runs - 1; n >= 0; n-- {
			h.run(run{
				job: fmt.Sprintf("customer-%05d/export", i), schedule: schedule, slot: slot.Add(-time.Duration(n) * time.Hour),
				on: "host-a", took: time.Second, outcome: store.OutcomeSuccess,
			})
		}
	}

	h.clock.Set(now)
	return h
}
