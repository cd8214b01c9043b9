package store

import (
	"errors"
	"fmt"
	"strconv"
	"testing"
)

func TestPruneRequestValidate(t *testing.T) {
	many := make([]PruneJob, MaxPruneJobs+1)
	for i := range many {
		many[i].Job = strconv.Itoa(i)
	}
	record := ControlRecord{Key: "k", Value: "{}", Version: 1}
	for _, tc := range []struct {
		field string // empty for a valid request
		req   PruneRequest
	}{
		{"", PruneRequest{1, many[:MaxPruneJobs]}},
		{"", PruneRequest{MaxSlot, []PruneJob{{"a", record}, {Job: "b"}}}},
		{"before", PruneRequest{0, many[:1]}},
		{"before", PruneRequest{MaxSlot + 1, many[:1]}},
		{"number of jobs", PruneRequest{1, nil}},
		{"number of jobs", PruneRequest{1, many}},
		{"job", PruneRequest{1, []PruneJob{{}}}},
		{"job", PruneRequest{1, []PruneJob{{Job: "a"}, {Job: "a"}}}},
		{"key", PruneRequest{1, []PruneJob{{"a", record}, {"b", record}}}},
		{"value", PruneRequest{1, []PruneJob{{"a", ControlRecord{Key: "k"}}}}},
	} {
		name := fmt.Sprintf("before %d, %d jobs", tc.req.Before, len(tc.req.Jobs))
		wantInvalidField(t, name, tc.req.Validate(), tc.field)
	}
}

func TestPruneWithoutPruner(t *testing.T) {
	if _, err := Prune(t.Context(), struct{ Store }{}, PruneRequest{}); !errors.Is(err, ErrUnsupported) {
		t.Errorf("got %v, want ErrUnsupported", err)
	}
}
