package coretest_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// This example tests a handler by running the first and the second attempt of one slot.
func ExampleRunSlot() {
	zone := time.UTC // the zone in which the reports are dated
	job := core.Job{
		Name:     "report",
		Schedule: core.Every(time.Hour),
		Timeout:  time.Minute,
		Handler: func(ctx context.Context, run core.Run) error {
			fmt.Println("report of", run.ScheduledAt.In(zone).Format(time.DateTime), "attempt", run.Attempt)
			if run.Attempt > 1 {
				return errors.New("half of it was sent already")
			}
			return nil
		},
	}

	slot := time.Date(2026, 3, 1, 10, 0, 0, 0, zone)
	res, err := coretest.RunSlot(context.Background(), job, slot)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(res.Outcome)

	res, err = coretest.RunAttempt(context.Background(), job, slot, 2)
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Printf("%s: %v\n", res.Outcome, res.Err)
	// Output:
	// report of 2026-03-01 10:00:00 attempt 1
	// success
	// report of 2026-03-01 10:00:00 attempt 2
	// failed: half of it was sent already
}

// This example advances the store's clock until a lease expires, so that another instance can take
// the run over.
func ExampleWithClock() {
	slot := time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)
	clock := coretest.NewClock(slot)
	st := coretest.NewStore(store.KindLease, coretest.WithClock(clock))
	claim := func(instance string, after int) {
		ans, err := st.Claim(context.Background(), store.ClaimRequest{
			Job: "report", Slot: slot.UnixMilli(), ID: store.NewClaimID(), After: after, Instance: instance, Reason: store.ReasonScheduled,
			Lease: 30 * time.Second, MaxLate: time.Minute, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 10,
		})
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Printf("%s: %s, attempt %d, lease ends in %v\n", instance, ans.Verdict, ans.Attempt, ans.Left)
	}

	claim("a", 0)
	clock.Advance(20 * time.Second)
	claim("b", 1)
	clock.Advance(10 * time.Second)
	claim("b", 1)
	// Output:
	// a: won, attempt 1, lease ends in 30s
	// b: running, attempt 1, lease ends in 10s
	// b: won, attempt 2, lease ends in 30s
}
