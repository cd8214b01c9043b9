package rabbitmqstore

import (
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/testkit/modelwalk"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// The job states derived from the log match the model's, both by name and in pages.
func TestStates(t *testing.T) {
	reference := model.New(model.Options{
		Now:       func() time.Time { return store.Time(1_790_000_000_000) },
		ClaimOnly: &model.ClaimOnly{NoClock: true, NoFence: true},
	})
	state := newLogState(time.Minute, time.Hour)
	r := rand.New(rand.NewPCG(1, 7))

	var claims []store.ClaimRequest
	for range 300 {
		q := claimOf(modelwalk.Pick(r, modelwalk.DefaultJobs), 1_790_000_000_000+r.Int64N(5)*1000)
		q.HistorySize = 3
		q.Fingerprint = "f"
		q.Schedule = modelwalk.Pick(r, []string{"", "@hourly UTC"})
		q.ByHand = r.IntN(2) == 0
		claims = append(claims, q)

		want, err := reference.Claim(t.Context(), q)
		sent := claimEntry(&q)
		if got := state.claim(0, reencode(t, sent)); err != nil || got != want {
			t.Fatalf("%+v: %+v; want %+v, %v", q, got, want, err)
		}

		if f := finishOf(modelwalk.Pick(r, claims), store.OutcomeFailed); r.IntN(2) == 0 {
			if _, err := reference.Finish(t.Context(), f); err != nil {
				testerr.Fatal(t, err)
			}
			state.finish(reencode(t, finishEntry(&f)))
		}

		req := store.JobsRequest{Limit: 1 + r.IntN(4)}
		if r.IntN(2) == 0 {
			req.Jobs = []string{modelwalk.Pick(r, modelwalk.DefaultJobs), modelwalk.Pick(r, modelwalk.DefaultJobs), "never heard of"}
		}
		for more := true; more; {
			got := state.states(&req)
			want, err := reference.Jobs(t.Context(), req)
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("%+v\n got %+v\nwant %+v, %v", req, got, want, err)
			}
			req.Page = got.Next
			more = got.Next != ""
		}
	}

	if a := state.states(&store.JobsRequest{Limit: 100}); len(a.Jobs) != len(modelwalk.DefaultJobs) {
		t.Errorf("%d jobs are known; %d were claimed", len(a.Jobs), len(modelwalk.DefaultJobs))
	}
}

// reencode returns e as it would be read back from the log.
func reencode(t *testing.T, e entry) *entry {
	t.Helper()
	r, err := decode((&record{Format: storeFormat, Writer: "w", Entries: []entry{e}}).encode())
	if err != nil {
		t.Fatal(err)
	}
	return &r.Entries[0]
}
