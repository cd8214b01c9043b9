// Package faulty provides in-memory stores with one deliberate bug each. They test the contract
// test of package recordcontract. Their latency comes from sleeping, so use them with
// testing/synctest.
package faulty

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	contract "github.com/anarchon-go/anarchon/internal/stores/recordcontract"
)

// Fault names a bug. The tests of package recordcontract list all faults.
//
// The code compares the name at the place where the bug occurs. To read the correct store, skip every
// branch that is taken only for a fault. A few names, marked "allowed by the contract", select unusual
// but correct behaviour, which the contract test must accept.
type Fault string

// None selects a correct store.
const None Fault = ""

// latency is the time that a store takes to write one record.
const latency = 5 * time.Millisecond

// table holds the records of a Store or of Cells, and has the faults that are common to both.
type table struct {
	fault Fault
	start time.Time

	mu   sync.Mutex
	data map[string][]byte
}

// Len returns the number of records.
func (t *table) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.data)
}

func (t *table) now() int64 {
	switch t.fault {
	case "clock in seconds":
		return time.Now().Unix()
	case "cached clock":
		return t.start.UnixMilli()
	}
	return time.Now().UnixMilli() + time.Hour.Milliseconds() // a store's clock may differ from the local clock
}

// put writes or deletes a record. The caller holds t.mu.
func (t *table) put(r contract.Record) {
	switch t.fault {
	case "keys of 191 characters":
		r.Key = r.Key[:min(len(r.Key), 191)]
	case "values of 64 KB":
		r.Data = r.Data[:min(len(r.Data), 1<<16-1)]
	case "three-byte UTF-8":
		r.Data = []byte(strings.ReplaceAll(string(r.Data), "🕑", "?"))
	}

	if len(r.Data) > 0 {
		t.data[r.Key] = r.Data
	} else if t.fault != "ignores deletes" {
		delete(t.data, r.Key)
	}
}

// Store is a [contract.Store] with one lock for all keys.
type Store struct {
	table
	locked    chan struct{} // holds a value while a step has the lock
	abandoned atomic.Bool   // the first client's session has kept the lock after its last step
	retried   atomic.Bool   // the second client has requested a retry
}

// NewStore returns an empty store with the fault.
func NewStore(fault Fault) *Store {
	return &Store{table: table{fault: fault, start: time.Now(), data: map[string][]byte{}}, locked: make(chan struct{}, 1)}
}

// Open returns a second client of the store.
func (s *Store) Open(context.Context) (contract.Store, error) { return secondClient{s}, nil }

// secondClient is another session of the same store. It exposes the faults named "unlocks with ...",
// which model a store that fails to unlock once the context is cancelled. The first client's session
// then keeps the lock and can take it again, so only a second client has to wait.
type secondClient struct{ *Store }

func (c secondClient) Step(ctx context.Context, lock []string, ranges []contract.Range, decide contract.Decide) error {
	if c.fault == "unlocks with the caller's context, and requests a retry" && !c.retried.Swap(true) {
		return contract.ErrRetry
	}

	for start := time.Now(); c.abandoned.Load(); {
		switch waited := time.Since(start); {
		case c.fault == "an abandoned lock expires" && waited > 10*time.Second: // allowed by the contract
			c.abandoned.Store(false)
		case c.fault == "unlocks with the caller's context, and limits lock waits" && waited > time.Second:
			return errors.New("lock wait timeout exceeded")
		}

		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(10 * latency):
		}
	}
	return c.Store.Step(ctx, lock, ranges, decide)
}

// Read implements [contract.Store].
func (s *Store) Read(ctx context.Context, ranges []contract.Range) ([]contract.Record, int64, error) {
	switch s.fault {
	case "Read waits for locks":
		s.locked <- struct{}{}
		<-s.locked
	case "Read takes the time first":
		now := s.now()
		time.Sleep(4 * latency)
		return s.find(ranges), now, nil
	case "a failed Read finds nothing":
		if ctx.Err() != nil {
			return nil, s.now(), nil
		}
	case "writes between reads":
		time.Sleep(time.Second)
	case "Read panics":
		panic("index out of range")
	}
	return s.find(ranges), s.now(), nil
}

// find returns up to Limit records of each range, in key order, or in reverse order if Last is set.
func (s *Store) find(ranges []contract.Range) (found []contract.Record) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.fault == "reads only the first range" {
		ranges = ranges[:min(len(ranges), 1)]
	}

	all := slices.Sorted(maps.Keys(s.data))
	for _, r := range ranges {
		var keys []string
		for _, key := range all {
			if s.inRange(key, r) {
				keys = append(keys, key)
			}
		}

		if r.Last && s.fault != "ignores Last" {
			slices.Reverse(keys)
		}
		switch s.fault {
		case "ignores Limit":
			r.Limit = len(keys)
		case "one page":
			r.Limit = min(r.Limit, 1000)
		}

		for _, key := range keys[:min(len(keys), r.Limit)] {
			found = append(found, contract.Record{Key: key, Data: s.data[key]})
		}
	}
	return found
}

func (s *Store) inRange(key string, r contract.Range) bool {
	switch s.fault {
	case "includes To":
		return r.From <= key && key <= r.To
	case "excludes From":
		return r.From < key && key < r.To
	case "collation":
		fold := strings.NewReplacer("_", " ").Replace
		return fold(r.From) <= fold(key) && fold(key) < fold(r.To)
	}
	return r.From <= key && key < r.To
}

// takesLock reports whether a step waits for other steps.
func (s *Store) takesLock(lock []string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	switch s.fault {
	case "locks only existing records":
		return slices.ContainsFunc(lock, func(key string) bool { return s.data[key] != nil })
	case "locks only one key":
		return len(lock) == 1
	}
	return true
}

// Step implements [contract.Store]. Without a fault, it takes the lock, reads the clock and the ranges,
// calls decide, and commits the records that decide returns.
func (s *Store) Step(ctx context.Context, lock []string, ranges []contract.Range, decide contract.Decide) error {
	if s.fault == "skips decide" && len(ranges) == 0 {
		return nil
	}
	if s.fault == "a failed read in Step finds nothing" && ctx.Err() != nil {
		ranges = nil
	}
	if s.fault == "writes between reads" { // allowed by the contract
		time.Sleep(time.Second + time.Nanosecond)
	}

	now := s.now()
	if s.takesLock(lock) {
		if s.fault == "requests retries" && len(s.locked) > 0 { // allowed by the contract
			return contract.ErrRetry
		}
		s.locked <- struct{}{}
		defer func() { <-s.locked }()
	}

	switch s.fault {
	case "time of the transaction's start": // keep the time from before the lock
	case "Step uses the local clock":
		now = time.Now().UnixMilli()
	default:
		now = s.now()
	}

	write, err := decide(s.find(ranges), now)
	if s.fault == "unlocks with a derived context" {
		derived, cancel := context.WithCancel(ctx)
		defer cancel()
		defer func() { s.abandoned.Store(derived.Err() != nil) }()
	}
	switch {
	case err != nil && s.fault == "hides the error of decide":
		return nil
	case err != nil && s.fault != "writes despite an error", len(write) == 0:
		return err
	}

	err = errors.Join(err, s.commit(ctx, write))
	switch s.fault {
	case "unlocks with the caller's context", "unlocks with the caller's context, and limits lock waits",
		"unlocks with the caller's context, and requests a retry", "an abandoned lock expires":
		s.abandoned.Store(err == nil && ctx.Err() != nil) // only a cancellation just after the commit
	}
	return err
}

// commit writes the records of a step. Without a fault, it waits for the latency and then writes all
// records, or none if ctx is done.
func (s *Store) commit(ctx context.Context, write []contract.Record) error {
	switch s.fault {
	case "writes between reads":
		return s.apply(write)
	case "no transaction", "no transaction, backwards", "no transaction, fast":
		for i := range write {
			if s.fault == "no transaction, backwards" {
				i = len(write) - 1 - i
			}
			if s.fault != "no transaction, fast" || i%100 == 99 { // a fast store rarely lets a reader run
				time.Sleep(latency)
			}
			s.apply(write[i : i+1])
		}
		return nil
	case "commits every 100 records":
		time.Sleep(latency)
		return s.commitInChunks(ctx, write, 0)
	case "commits every 100 records, with its own context":
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		return s.commitInChunks(ctx, write, latency)
	}

	time.Sleep(latency)
	switch {
	case ctx.Err() == nil:
		return s.apply(write)
	case s.fault == "commits a part when cancelled":
		s.apply(write[:1])
		return ctx.Err()
	case s.fault == "every error is not applied":
		s.apply(write)
	}
	return fmt.Errorf("%w: %w", store.ErrNotApplied, ctx.Err())
}

// commitInChunks commits 100 records at a time, each time after the delay.
func (s *Store) commitInChunks(ctx context.Context, write []contract.Record, delay time.Duration) error {
	for chunk := range slices.Chunk(write, 100) {
		time.Sleep(delay)
		if err := ctx.Err(); err != nil {
			return err
		}
		s.apply(chunk)
	}
	return nil
}

// apply writes the records without letting a reader in between.
func (s *Store) apply(write []contract.Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, r := range write {
		switch exists := s.data[r.Key] != nil; {
		case s.fault == "cannot delete a missing record" && !exists && len(r.Data) == 0:
			return errors.New("no such record")
		case s.fault == "never overwrites" && exists && len(r.Data) > 0: // drop the write
		default:
			s.put(r)
		}
	}
	return nil
}
