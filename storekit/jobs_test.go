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
		t.Fatalf("%+v, %v", paused, err)
	}
	for _, jobsReq := range []store.JobsRequest{{Limit: 10}, {Jobs: []string{"b", "unknown", "a", "b"}}} {
		a, err := store.Jobs(t.Context(), c, jobsReq)
		if err != nil || len(a.Jobs) != 2 || a.Now == 0 || a.Next != "" {
			t.Fatalf("%+v: %+v, %v", jobsReq, a, err)
		}
		if s := a.Jobs[0]; s.Job != "a" || !s.Granted || s.Newest != req.Slot || !s.Unfinished || s.Last.Instance != "me" || s.End <= a.Now ||
			s.Schedule != req.Schedule || s.Fingerprint != "f" || s.Lease != req.Lease || s.Overlap != req.Overlap || s.MaxAttempts != req.MaxAttempts || s.HistorySize != req.HistorySize {
			t.Errorf("%+v", s)
		}
		if s := a.Jobs[1]; s.Job != "b" || s.Granted || s.Pause != paused.Pause {
			t.Errorf("%+v", s)
		}
	}
	first, err := c.Jobs(t.Context(), store.JobsRequest{Limit: 1})
	if err != nil || len(first.Jobs) != 1 || first.Next == "" {
		t.Fatalf("%+v, %v", first, err)
	}
	if a, err := c.Jobs(t.Context(), store.JobsRequest{Limit: 1, Page: first.Next}); err != nil || len(a.Jobs) != 1 || a.Jobs[0].Job != "b" || a.Next != "" {
		t.Errorf("the second page: %+v, %v", a, err)
	}

	req = claim("b")
	req.Slot = time.Now().UnixMilli()
	if a, err := c.Claim(t.Context(), req); err != nil || a.Verdict != store.VerdictOverlap || !a.Paused || a.Holder != "paused by ann: moving house" || a.Left != store.MaxLease {
		t.Errorf("%+v, %v", a, err)
	}
	req.ID = store.NewClaimID()
	req.ByHand = true
	if a, err := c.Claim(t.Context(), req); err != nil || a.Verdict != store.VerdictWon {
		t.Errorf("manual claim: %+v, %v", a, err)
	}
	if a, err := c.History(t.Context(), store.HistoryRequest{Job: "b", Limit: 1}); err != nil || len(a.Attempts) != 1 || !a.Attempts[0].ByHand {
		t.Errorf("%+v, %v", a, err)
	}
	if a, err := c.Pause(t.Context(), store.PauseRequest{Job: "b", By: "bob"}); err != nil || a.Pause.Stands(a.Now) || a.Pause.Why != "paused by ann: moving house; ended by bob" {
		t.Errorf("ended: %+v, %v", a, err)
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
	if err != nil || len(a.Jobs) != 3 || a.Now == 0 || !slices.IsSortedFunc(a.Jobs, func(a, b store.JobState) int { return int(a.Newest - b.Newest) }) {
		t.Errorf("%d jobs, now %d, %v; want 3 by name", len(a.Jobs), a.Now, err)
	}
}

// A plugin from the first release implements neither Jobs nor Pause.
func TestJobsAndPausesOfOlderPlugins(t *testing.T) {
	c := overPipe(t, &scriptedServer{recalls: &pb.RecallResponse{Results: []*pb.RecallResult{{Result: &pb.RecallResult_Error{Error: wire.Error(store.ErrUnsupported)}}}}})
	if _, err := c.Jobs(t.Context(), store.JobsRequest{Limit: 1}); !errors.Is(err, store.ErrUnsupported) {
		t.Errorf("jobs: %v", err)
	}
	if _, err := c.Pause(t.Context(), store.PauseRequest{Job: "a", By: "ann"}); !errors.Is(err, store.ErrUnsupported) {
		t.Errorf("pause: %v", err)
	}
}
