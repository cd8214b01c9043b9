package storekit

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
	"github.com/anarchon-go/anarchon/storekit/internal/wire"
)

// The open jobs of several messages are joined into one answer.
func TestOpenJobsOfManyNames(t *testing.T) {
	c := open(t, testPlugin(t, "model", nil))
	slot := time.Now().UnixMilli()
	var names, want []string
	// Claim one job in each of the three messages. All others stay open.
	for i := range 2*wire.MaxBatch + 10 {
		names = append(names, fmt.Sprintf("job %05d", i))
		if i%wire.MaxBatch != 1 {
			want = append(want, names[i])
			continue
		}
		req := claim(names[i])
		req.Slot = slot
		if _, err := c.Claim(t.Context(), req); err != nil {
			t.Fatal(err)
		}
	}

	a, err := c.Jobs(t.Context(), store.JobsRequest{Jobs: names, OpenSlot: slot})
	if err != nil || !a.Filtered {
		t.Fatalf("Filtered = %v, %v; want true", a.Filtered, err)
	}
	if a.Now == 0 {
		t.Error("Now = 0, want the store's time")
	}
	if !slices.Equal(a.Open, want) {
		t.Errorf("the %d open jobs differ from the %d unclaimed jobs", len(a.Open), len(want))
	}

	if a, err := c.Jobs(t.Context(), store.JobsRequest{Limit: 10, OpenSlot: slot}); err != nil || a.Filtered || len(a.Jobs) != 3 {
		t.Errorf("without names: %+v, %v; want a page of 3 jobs", a, err)
	}
}

// The SDK filters for a backend that ignores OpenSlot, and the host filters for a plugin that does.
func TestIgnoredOpenSlotIsApplied(t *testing.T) {
	states := []store.JobState{
		{Job: "granted", Granted: true, Newest: 5},
		{Job: "newer", Granted: true, Newest: 6},
		{Job: "older", Granted: true, Newest: 4},
		{Job: "paused", Pause: store.Pause{From: 1, Until: 9, By: "ann"}},
	}
	names := []string{"granted", "newer", "older", "paused", "unknown"}
	for name, c := range map[string]*Client{
		"backend": serving(t, &sliceSharer{fake: newFake(Env{Logger: testLogger(t)}).(*fake), jobs: states}),
		"plugin":  respondingWith(t, store.JobsAnswer{Jobs: states}),
	} {
		a, err := c.Jobs(t.Context(), store.JobsRequest{Jobs: names, OpenSlot: 5})
		if err != nil {
			t.Fatalf("%s: Jobs: %v", name, err)
		}
		if !a.Filtered || len(a.Jobs) > 0 {
			t.Errorf("%s: got %+v, want a filtered answer without states", name, a)
		}
		if !slices.Equal(a.Open, names[1:]) {
			t.Errorf("%s: Open = %q, want %q", name, a.Open, names[1:])
		}
	}
}

func TestFilteredAnswersThatBreakTheProtocol(t *testing.T) {
	filtered := store.JobsRequest{Jobs: []string{"a"}, OpenSlot: 5}
	for _, test := range []struct {
		req    store.JobsRequest
		answer store.JobsAnswer
		want   string
	}{
		{store.JobsRequest{Jobs: []string{"a"}}, store.JobsAnswer{Filtered: true}, "no open slot"},
		{store.JobsRequest{Limit: 1, OpenSlot: 5}, store.JobsAnswer{Filtered: true}, "no open slot"},
		{filtered, store.JobsAnswer{Filtered: true, Open: []string{"61"}}, `"61" as open, which was not requested`},
		{filtered, store.JobsAnswer{Filtered: true, Jobs: []store.JobState{{Job: "a", Granted: true}}}, "with job states"},
		{filtered, store.JobsAnswer{Open: []string{"a"}}, "not marked as filtered"},
	} {
		if _, err := respondingWith(t, test.answer).Jobs(t.Context(), test.req); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%+v for %+v: %v; want an error with %q", test.answer, test.req, err, test.want)
		}
	}
}

// respondingWith returns a client of a plugin that returns a for every recall.
func respondingWith(t *testing.T, a store.JobsAnswer) *Client {
	return overPipe(t, &scriptedServer{recalls: &pb.RecallResponse{Results: []*pb.RecallResult{wire.JobsAnswer(a)}}})
}
