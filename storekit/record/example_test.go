package record_test

import (
	"context"
	"fmt"
	"log"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/record"
)

// mapStore is a record.Store in memory, with one lock for all keys. A real store must also be
// durable, and its Read must not wait for the locks of a step.
type mapStore struct {
	mu   sync.Mutex
	data map[string][]byte
}

// Step reads, decides and writes under one lock. It ignores the keys to lock, because s.mu covers
// the whole map.
func (s *mapStore) Step(_ context.Context, _ []string, read []record.Range, decide record.Decide) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	found := s.find(read)
	now := time.Now().UnixMilli()

	writes, err := decide(found, now)
	if err != nil {
		return err
	}

	for _, r := range writes {
		if len(r.Data) == 0 {
			delete(s.data, r.Key)
		} else {
			s.data[r.Key] = r.Data
		}
	}
	return nil
}

func (s *mapStore) Read(_ context.Context, read []record.Range) ([]record.Record, int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	return s.find(read), time.Now().UnixMilli(), nil
}

// find returns the records in the ranges. The caller must hold s.mu.
func (s *mapStore) find(ranges []record.Range) []record.Record {
	var found []record.Record
	for _, r := range ranges {
		keys := slices.Sorted(maps.Keys(s.data))
		keys = slices.DeleteFunc(keys, func(key string) bool { return key < r.From || key >= r.To })
		if r.Last {
			slices.Reverse(keys)
		}

		for _, key := range keys[:min(r.Limit, len(keys))] {
			found = append(found, record.Record{Key: key, Data: s.data[key]})
		}
	}
	return found
}

// This example builds a lease backend on a map. Two instances claim the same slot, and only the
// first wins.
func Example() {
	backend := record.Plugin{
		Name:    "map",
		Version: "1.0.0",
		Open: func(context.Context, storekit.Config) (record.Store, store.Description, error) {
			description := store.Description{Product: "Go map", WriterClock: true}
			return &mapStore{data: map[string][]byte{}}, description, nil
		},
	}

	// The main function of a plugin calls record.Serve(backend) instead.
	ctx := context.Background()
	plugin, err := storekit.Open(ctx, storekit.Plugin{InProcess: backend.New})
	if err != nil {
		log.Fatal(err)
	}
	defer plugin.Close()

	// In a service, the scheduler sends the claims.
	slot := time.Now().UnixMilli()
	for _, instance := range []string{"web-1", "web-2"} {
		answer, err := plugin.Claim(ctx, store.ClaimRequest{
			Job:         "report",
			Slot:        slot,
			ID:          store.NewClaimID(),
			Instance:    instance,
			Reason:      store.ReasonScheduled,
			Lease:       time.Minute,
			MaxLate:     time.Minute,
			Overlap:     store.OverlapSkip,
			MaxAttempts: 3,
			HistorySize: 10,
		})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s: %s\n", instance, answer.Verdict)
	}
	// Output:
	// web-1: won
	// web-2: running
}
