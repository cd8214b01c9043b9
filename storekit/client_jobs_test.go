package storekit

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// Every field of a job's state survives the trip through a plugin process, and a pause takes
// effect.
func TestJobsAndPausesThroughAProcess(t *testing.T) {
	c := open(t, testPlugin(t, "model", nil))
	req := claim("a")
	req.Slot = time.Now().UnixMilli()
	req.Schedule = "0 3 * * * Europe/Berlin"
	req.Fingerprint = "f"
	if _, err := c.Claim(t.Context(), req); err != nil {
		t.Fatal(err)
	}

	paused, err := store.SetPause(t.Context(), c, store.PauseRequest{Job: "b", Until: store.Forever, By: "ann", Why: "moving house"})
	if err != nil || !paused.Pause.Stands(paused.Now) || paused.Pause.By != "ann" {
		t.Fatalf("SetPause = %+v, %v; want an active pause by ann", paused, err)
	}

	// A listing and a request by name both return the claimed job a and the paused job b.
	for _, jobsReq := range []store.JobsRequest{{Limit: 10}, {Jobs: []string{"b", "unknown", "a", "b"}}} {
		a, err := store.Jobs(t.Context(), c, jobsReq)
		if err != nil || len(a.Jobs) != 2 {
			t.Fatalf("Jobs(%+v) = %+v, %v; want two jobs", jobsReq, a, err)
		}
		if a.Now == 0 {
			t.Errorf("Jobs(%+v): Now = 0, want the store's time", jobsReq)
		}
		if a.Next != "" {
			t.Errorf("Jobs(%+v): Next = %q, want no further page", jobsReq, a.Next)
		}

		claimed := a.Jobs[0]
		want := store.JobState{
			Job:         "a",
			Granted:     true,
			Newest:      req.Slot,
			Unfinished:  true,
			Schedule:    req.Schedule,
			Fingerprint: "f",
			Lease:       req.Lease,
			Overlap:     req.Overlap,
			MaxAttempts: req.MaxAttempts,
			HistorySize: req.HistorySize,

			// These depend on the store's clock, and are checked below.
			Last: claimed.Last,
			End:  claimed.End,
		}
		if claimed != want {
			t.Errorf("the claimed job is %+v, want %+v", claimed, want)
		}
		if claimed.Last.Instance != "me" {
			t.Errorf("Last.Instance = %q, want me", claimed.Last.Instance)
		}
		if claimed.End <= a.Now {
			t.Errorf("End = %d, want a time after %d", claimed.End, a.Now)
		}

		if s := a.Jobs[1]; s.Job != "b" || s.Granted {
			t.Errorf("the paused job is %+v, want b without a grant", s)
		}
		if got := a.Jobs[1].Pause; got != paused.Pause {
			t.Errorf("Pause = %+v, want %+v", got, paused.Pause)
		}
	}

	// With a limit of 1, each job is on its own page.
	first, err := c.Jobs(t.Context(), store.JobsRequest{Limit: 1})
	if err != nil || len(first.Jobs) != 1 || first.Next == "" {
		t.Fatalf("the first page: %+v, %v; want one job and a next page", first, err)
	}
	second, err := c.Jobs(t.Context(), store.JobsRequest{Limit: 1, Page: first.Next})
	if err != nil || len(second.Jobs) != 1 {
		t.Fatalf("the second page: %+v, %v; want one job", second, err)
	}
	if second.Jobs[0].Job != "b" || second.Next != "" {
		t.Errorf("the second page: %+v, want job b and no further page", second)
	}

	// The pause refuses a scheduled claim.
	req = claim("b")
	req.Slot = time.Now().UnixMilli()
	refused, err := c.Claim(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	if refused.Verdict != store.VerdictOverlap || !refused.Paused {
		t.Errorf("claim during the pause: %+v, want an overlap with Paused", refused)
	}
	if want := "paused by ann: moving house"; refused.Holder != want {
		t.Errorf("Holder = %q, want %q", refused.Holder, want)
	}
	if refused.Left != store.MaxLease {
		t.Errorf("Left = %v, want %v", refused.Left, store.MaxLease)
	}

	// A manual claim ignores the pause.
	req.ID = store.NewClaimID()
	req.ByHand = true
	if a, err := c.Claim(t.Context(), req); err != nil || a.Verdict != store.VerdictWon {
		t.Errorf("manual claim: %+v, %v", a, err)
	}
	if a, err := c.History(t.Context(), store.HistoryRequest{Job: "b", Limit: 1}); err != nil || len(a.Attempts) != 1 || !a.Attempts[0].ByHand {
		t.Errorf("History = %+v, %v; want one manual attempt", a, err)
	}

	// A request without Until ends the pause.
	ended, err := c.Pause(t.Context(), store.PauseRequest{Job: "b", By: "bob"})
	if err != nil || ended.Pause.Stands(ended.Now) {
		t.Errorf("Pause without Until = %+v, %v; want the pause to end", ended, err)
	}
	if want := "paused by ann: moving house; ended by bob"; ended.Pause.Why != want {
		t.Errorf("Why = %q, want %q", ended.Pause.Why, want)
	}

	var invalid *store.InvalidError
	if _, err := c.Pause(t.Context(), store.PauseRequest{Job: "b"}); !errors.As(err, &invalid) || invalid.Field != "by" {
		t.Errorf("Pause without By: %v; want an InvalidError for the field by", err)
	}
}

// Names that do not fit in one message are requested in several calls.
func TestJobsOfManyNames(t *testing.T) {
	c := open(t, testPlugin(t, "model", nil))
	var names []string
	for i := range 2*wire.MaxBatch + 10 {
		names = append(names, fmt.Sprintf("job %05d", i))
	}
	for _, i := range []int{0, wire.MaxBatch + 1, len(names) - 1} {
		req := claim(names[i])
		req.Slot = time.Now().UnixMilli()
		if _, err := c.Claim(t.Context(), req); err != nil {
			t.Fatal(err)
		}
	}

	slices.Reverse(names)
	a, err := c.Jobs(t.Context(), store.JobsRequest{Jobs: names})
	if err != nil || len(a.Jobs) != 3 {
		t.Fatalf("got %d jobs, %v; want 3", len(a.Jobs), err)
	}
	if a.Now == 0 {
		t.Error("Now = 0, want the store's time")
	}

	// The jobs were claimed in the order of their names.
	byNewest := func(a, b store.JobState) int { return int(a.Newest - b.Newest) }
	if !slices.IsSortedFunc(a.Jobs, byNewest) {
		t.Errorf("got the jobs %+v, want them sorted by name", a.Jobs)
	}
}

// A plugin with only the four verbs implements neither Jobs nor Pause.
func TestJobsAndPausesOfOlderPlugins(t *testing.T) {
	unsupported := &pb.RecallResult{Result: &pb.RecallResult_Error{Error: wire.Error(store.ErrUnsupported)}}
	c := overPipe(t, &scriptedServer{recalls: &pb.RecallResponse{Results: []*pb.RecallResult{unsupported}}})

	if _, err := c.Jobs(t.Context(), store.JobsRequest{Limit: 1}); !errors.Is(err, store.ErrUnsupported) {
		t.Errorf("jobs: %v", err)
	}
	if _, err := c.Pause(t.Context(), store.PauseRequest{Job: "a", By: "ann"}); !errors.Is(err, store.ErrUnsupported) {
		t.Errorf("pause: %v", err)
	}
}
