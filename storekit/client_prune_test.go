package storekit

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestPruneInBothForms(t *testing.T) {
	for name, p := range map[string]Plugin{"process": testPlugin(t, "model", nil), "in process": inProcessPlugin(t, newModel, nil)} {
		t.Run(name, func(t *testing.T) {
			c := open(t, p)
			put, err := c.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{{Key: "a\x00", Value: "1"}, {Key: "b", Value: "1"}}})
			if err != nil {
				t.Fatal(err)
			}

			a, err := c.Prune(t.Context(), store.PruneRequest{Before: put.Now, Jobs: []store.PruneJob{
				{Job: "a\x00", Record: store.ControlRecord{Key: "a\x00", Value: "1", Version: 1}},
				{Job: "b", Record: store.ControlRecord{Key: "b", Value: "2", Version: 1}},
				{Job: "no record"},
			}})
			if err != nil {
				t.Fatal(err)
			}
			if a.Now < put.Now {
				t.Errorf("Now = %d, want at least %d", a.Now, put.Now)
			}

			// Job b is kept, because the request names another value than the stored one.
			const pruned store.KeepReason = 0
			if want := []store.KeepReason{pruned, store.KeepRecordChanged, pruned}; !slices.Equal(a.Kept, want) {
				t.Errorf("Kept = %v, want %v", a.Kept, want)
			}

			if left, err := c.GetControl(t.Context(), store.GetControlRequest{Limit: 9}); err != nil || len(left.Records) != 1 || left.Records[0].Key != "b" {
				t.Errorf("remaining records: %+v, %v; want only b", left, err)
			}
		})
	}
}

// fixedPruner returns the same results for every prune.
type fixedPruner struct {
	modelBackend
	kept []store.KeepReason
}

func (b fixedPruner) Prune(context.Context, store.PruneRequest) (store.PruneAnswer, error) {
	return store.PruneAnswer{Kept: b.kept, Now: 1}, nil
}

func TestPruneErrors(t *testing.T) {
	returning := func(kept ...store.KeepReason) *Client {
		return open(t, inProcessPlugin(t, func(env Env) Backend { return fixedPruner{newModel(env).(modelBackend), kept} }, nil))
	}
	for name, tc := range map[string]struct {
		client *Client
		want   error
	}{
		"plugin without the call": {overPipe(t, &scriptedServer{}), store.ErrUnsupported},
		"not a Pruner":            {open(t, inProcessPlugin(t, newFake, nil)), store.ErrUnsupported},
		"no result":               {returning(), store.ErrUnknown},
		"negative reason":         {returning(-1), store.ErrUnknown},
		"newer reason":            {returning(store.KeepRecordChanged + 1), nil},
	} {
		if _, err := tc.client.Prune(t.Context(), store.PruneRequest{Before: 1, Jobs: []store.PruneJob{{Job: "j"}}}); !errors.Is(err, tc.want) {
			t.Errorf("%s: got %v, want %v", name, err, tc.want)
		}
	}
}
