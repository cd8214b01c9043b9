package wrap

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// batching is a store that supports batches for claims only.
type batching struct{ store.Store }

func (b *batching) Batches() store.Batches {
	return store.Batches{Of: b, Claim: func(context.Context, []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
		return []store.Result[store.ClaimAnswer]{{Answer: store.ClaimAnswer{Token: 7}}, {Err: store.ErrUnknown}}
	}}
}

func TestObserveKeepsBatches(t *testing.T) {
	var seen []string
	observe := func(_ context.Context, _ time.Time, request, answer any, err error) {
		seen = append(seen, fmt.Sprintf("%s %d %t", request.(store.ClaimRequest).Job, answer.(store.ClaimAnswer).Token, err != nil))
	}

	s := Observe(&batching{}, observe)
	b := s.(store.Batcher).Batches()
	if b.Of != s || b.Claim == nil || b.Finish != nil {
		t.Fatalf("Batches() = %+v; want Of to be the observing store, Claim set and Finish nil", b)
	}

	results := b.Claim(t.Context(), []store.ClaimRequest{{Job: "a"}, {Job: "b"}})
	if want := []string{"a 7 false", "b 0 true"}; len(results) != 2 || !slices.Equal(seen, want) {
		t.Errorf("%d results, seen %q; want %q", len(results), seen, want)
	}

	embeds := &struct{ *batching }{&batching{}}
	if b := Observe(embeds, observe).(store.Batcher).Batches(); b.Claim != nil {
		t.Error("inherited batches were kept, which would bypass the store's own Claim")
	}
}
