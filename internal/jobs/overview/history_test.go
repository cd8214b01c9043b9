package overview_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// runs describes a job's history: runs that ended with an outcome, followed by runs in progress.
type runs struct {
	job            string
	ended, running int
	outcome        store.Outcome
	reruns         int // successful re-runs of an older slot, between the two
}

// storeWith returns a store with the runs, which are a second apart.
func storeWith(t *testing.T, kind store.Kind, all ...runs) store.Store {
	t.Helper()
	s := coretest.NewStore(kind)
	start := func(job, holder string, outcome store.Outcome) {
		time.Sleep(time.Second)
		req := store.ClaimRequest{
			Job: job, Slot: time.Now().UnixMilli(), ID: store.NewClaimID(), Instance: holder, Reason: store.ReasonScheduled,
			Lease: 24 * time.Hour, MaxLate: time.Second, Overlap: store.OverlapAllow, MaxAttempts: 1, HistorySize: 1000,
			Schedule: core.Every(24 * time.Hour).String(), ByHand: holder != "a",
		}
		won, err := s.Claim(t.Context(), req)
		if err != nil || won.Verdict != store.VerdictWon {
			t.Fatalf("Claim = %v, %v; want a grant", won, err)
		}
		if outcome == 0 {
			return
		}

		finish := store.FinishRequest{Job: job, Slot: req.Slot, Token: won.Token, ID: req.ID, Outcome: outcome}
		if _, err := s.Finish(t.Context(), finish); err != nil {
			t.Fatal(err)
		}
	}

	rerunner := "a" + control.AskedBy + "kim" + control.RerunSuffix(time.Now().UnixMilli())
	for _, r := range all {
		for range r.ended {
			start(r.job, "a", r.outcome)
		}
		for range r.reruns {
			start(r.job, rerunner, store.OutcomeSuccess)
		}
		for range r.running {
			start(r.job, "a", 0)
		}
	}
	return s
}

// onHistory returns a store that calls before ahead of each read of a history, and returns its error.
func onHistory(s store.Store, before func(context.Context, store.HistoryRequest) error) store.Store {
	return &wrap.Store{To: s, By: func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
		if req, isHistory := request.(store.HistoryRequest); isHistory {
			if err := before(ctx, req); err != nil {
				return nil, err
			}
		}
		return call(ctx)
	}}
}

// findingsOf checks all jobs, and returns the cause of each job with a finding, or "unchecked".
func findingsOf(t *testing.T, s store.Store) map[string]overview.Cause {
	t.Helper()
	report, err := overview.Check(t.Context(), s, overview.CheckOptions{})
	if err != nil {
		t.Fatal(err)
	}

	causes := map[string]overview.Cause{}
	for _, f := range report.Findings {
		causes[f.Job] = f.Cause
		if f.Unchecked {
			causes[f.Job] = "unchecked"
		}
	}
	return causes
}

func TestCheckReadsAsFarAsNewestResult(t *testing.T) {
	const lease, claimOnly = store.KindLease, store.KindClaimOnly
	const ok, failed = store.OutcomeSuccess, store.OutcomeFailed
	for name, c := range map[string]struct {
		kind   store.Kind
		runs   runs
		want   overview.Cause
		limits string // of the reads
	}{
		"claim-only, idle":        {claimOnly, runs{ended: 200, outcome: failed}, overview.Failed, "[]"},
		"claim-only, failing":     {claimOnly, runs{ended: 200, outcome: failed, running: 1}, overview.Failed, "[4]"},
		"claim-only, healthy":     {claimOnly, runs{ended: 200, outcome: ok, running: 1}, "unchecked", "[4]"},
		"claim-only, first run":   {claimOnly, runs{running: 1}, "unchecked", "[4]"},
		"claim-only, overlapping": {claimOnly, runs{ended: 200, outcome: failed, running: 30}, overview.Failed, "[4 40]"},
		"lease, failing":          {lease, runs{ended: 200, outcome: failed, running: 1}, overview.Failed, "[4]"},
		"lease, first run":        {lease, runs{running: 1}, "", "[4]"},
		"lease, few overlapping":  {lease, runs{ended: 200, outcome: failed, running: 4}, overview.Failed, "[4 20]"},
		"lease, overlapping":      {lease, runs{ended: 200, outcome: failed, running: 30}, overview.Failed, "[4 20 40]"},
		"lease, healthy":          {lease, runs{ended: 200, outcome: ok, running: 30}, "", "[4 20 40]"},
		"lease, many overlapping": {lease, runs{ended: 200, outcome: failed, running: 100}, overview.Failed, "[4 20 40 80 160]"},
		"lease, no result":        {lease, runs{running: 30}, "", "[4 20 40]"},
		"lease, after a backfill": {lease, runs{ended: 200, outcome: failed, reruns: 30, running: 1}, overview.Failed, "[4 20 40]"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c.runs.job = "j"
				var limits []int
				s := onHistory(storeWith(t, c.kind, c.runs), func(_ context.Context, req store.HistoryRequest) error {
					limits = append(limits, req.Limit)
					return nil
				})

				if got := findingsOf(t, s)["j"]; got != c.want {
					t.Errorf("finding = %q, want %q", got, c.want)
				}
				if got := fmt.Sprint(limits); got != c.limits {
					t.Errorf("limits of the reads = %s, want %s", got, c.limits)
				}
			})
		})
	}
}

func TestCheckReadsNoHistoryThatCannotChangeFinding(t *testing.T) {
	const lease = 24 * time.Hour // see storeWith
	for name, c := range map[string]struct {
		wait      time.Duration
		isPaused  bool
		want      overview.Cause
		wantReads int
	}{
		"just crashed":     {wait: lease + time.Minute, want: overview.Failed, wantReads: 1},
		"crashed long ago": {wait: lease + time.Hour, want: overview.Missed},
		"paused":           {isPaused: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := storeWith(t, store.KindLease, runs{job: "j", ended: 30, outcome: store.OutcomeFailed, running: 1})
				time.Sleep(c.wait)
				if c.isPaused {
					if _, err := store.SetPause(t.Context(), s, store.PauseRequest{Job: "j", By: "kim", Why: "test", Until: store.Forever}); err != nil {
						t.Fatal(err)
					}
				}

				reads := 0
				got := findingsOf(t, onHistory(s, func(context.Context, store.HistoryRequest) error {
					reads++
					return nil
				}))["j"]
				if got != c.want {
					t.Errorf("finding = %q, want %q", got, c.want)
				}
				if reads != c.wantReads {
					t.Errorf("reads of the history = %d, want %d", reads, c.wantReads)
				}
			})
		})
	}
}

func TestFailedExtensionLeavesOnlyItsJobUnchecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storeWith(t, store.KindLease,
			runs{job: "readable", ended: 1, outcome: store.OutcomeFailed, running: 30},
			runs{job: "unreadable", ended: 1, outcome: store.OutcomeFailed, running: 30})
		findings := findingsOf(t, onHistory(s, func(_ context.Context, req store.HistoryRequest) error {
			if req.Job == "unreadable" && req.Limit > 20 {
				return errors.New("damaged")
			}
			return nil
		}))

		if got := findings["readable"]; got != overview.Failed {
			t.Errorf("finding of the readable job = %q, want failed", got)
		}
		if got := findings["unreadable"]; got != "unchecked" {
			t.Errorf("finding of the unreadable job = %q, want unchecked", got)
		}
	})
}

func TestStalledExtensionsDelayCheckOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := []runs{{job: "idle", ended: 1, outcome: store.OutcomeFailed}}
		for i := range 100 {
			all = append(all, runs{job: fmt.Sprint(i), running: 1})
		}
		var reads atomic.Int64
		s := onHistory(storeWith(t, store.KindClaimOnly, all...), func(ctx context.Context, _ store.HistoryRequest) error {
			reads.Add(1)
			<-ctx.Done()
			return ctx.Err()
		})

		start := time.Now()
		if got := findingsOf(t, s)["idle"]; got != overview.Failed {
			t.Errorf("finding of the idle job = %q, want failed", got)
		}
		if took := time.Since(start); took != 10*time.Second {
			t.Errorf("the check took %v, want 10s", took)
		}
		if n := reads.Load(); n != 8 {
			t.Errorf("the stalled store received %d reads, want one from each of the 8 readers", n)
		}
	})
}

func TestOverlappingRunsThatTimeOutAreReported(t *testing.T) {
	wantAlarms(t, "every run times out", "00:31 poll failed", func(f *fleet) {
		poll := f.job("poll", "* * * * *", 2*time.Hour)
		poll.Timeout = 30 * time.Minute
		poll.Timing.CatchUp = core.Disabled
		poll.Timing.Overlap = core.OverlapAllow
		f.start(1, poll)
		f.watch(time.Hour)
	})
}
