package record

import (
	"context"
	"encoding/json"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// memory is a minimal Store: a map and a mutex. It counts the reads and writes of each step.
type memory struct {
	mu      sync.Mutex
	now     int64
	keys    []string // sorted
	records map[string]string

	lock                 []string                       // of the last step
	reads, writes, bytes int                            // of the last step
	before               func() error                   // called when a step begins
	after                func(write func()) (err error) // intercepts the commit; calling write applies it
}

func newMemory(now int64) *memory { return &memory{now: now, records: map[string]string{}} }

func (m *memory) read(ranges []Range) (found []Record) {
	for _, r := range ranges {
		from, _ := slices.BinarySearch(m.keys, r.From)
		to, _ := slices.BinarySearch(m.keys, r.To)
		if excess := to - from - r.Limit; excess > 0 && r.Last {
			from += excess
		} else if excess > 0 {
			to -= excess
		}
		for _, k := range m.keys[from:to] {
			found = append(found, Record{k, []byte(m.records[k])})
		}
	}
	return found
}

func (m *memory) write(r Record) {
	i, there := slices.BinarySearch(m.keys, r.Key)
	switch {
	case len(r.Data) > 0 && !there:
		m.keys = slices.Insert(m.keys, i, r.Key)
	case len(r.Data) == 0 && there:
		m.keys = slices.Delete(m.keys, i, i+1)
	}
	m.records[r.Key] = string(r.Data)
}

func (m *memory) Read(_ context.Context, ranges []Range) ([]Record, int64, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.read(ranges), m.now, nil
}

func (m *memory) Step(_ context.Context, lock []string, ranges []Range, decide Decide) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.before != nil {
		if err := m.before(); err != nil {
			return err
		}
	}
	if !slices.IsSorted(lock) || len(slices.Compact(slices.Clone(lock))) != len(lock) {
		panic("lock keys are not sorted, so two steps could deadlock")
	}

	m.lock = lock
	found := m.read(ranges)
	write, err := decide(found, m.now)
	if err != nil || len(write) == 0 {
		return err
	}
	if len(unique(mapSlice(write, func(r Record) string { return r.Key }))) != len(write) {
		panic("a step writes one key twice, which an upsert rejects")
	}

	m.reads = len(found)
	m.writes = len(write)
	m.bytes = 0
	apply := func() {
		for _, r := range write {
			m.bytes += len(r.Data)
			isInvalidData := len(r.Data) > 0 && !json.Valid(r.Data)
			isInvalidKey := len(r.Key) > 250 || strings.Trim(r.Key, "abcdefghijklmnopqrstuvwxyz0123456789-_./=") != ""
			if isInvalidData || isInvalidKey {
				panic("invalid key or JSON in record: " + r.Key)
			}
			m.write(r)
		}
	}

	if m.after != nil {
		return m.after(apply)
	}
	apply()
	return nil
}

func plugin(s Store) Plugin {
	return Plugin{Name: "test", Version: "1", Open: func(context.Context, storekit.Config) (Store, store.Description, error) {
		return s, store.Description{Product: "a map"}, nil
	}}
}

// open returns a configured backend on s.
func open(t testing.TB, s Store, namespace string) *backend {
	t.Helper()
	b := plugin(s).New(storekit.Env{Logger: slog.New(slog.NewTextHandler(t.Output(), nil))}).(*backend)
	raw, err := json.Marshal(map[string]string{"namespace": namespace})
	if err != nil {
		t.Fatal(err)
	}

	cfg, err := storekit.ParseConfig(b.Info().Options, raw)
	if err == nil {
		err = b.Configure(t.Context(), cfg)
	}
	if err != nil {
		t.Fatal(err)
	}
	return b
}

const noon = 1_790_000_000_000 // an arbitrary start time in Unix milliseconds: 2026-09-21 14:13:20 UTC

func newClaim(job string, slot int64) store.ClaimRequest {
	return store.ClaimRequest{
		Job: job, Slot: slot, ID: store.NewClaimID(), Instance: "a", Reason: store.ReasonScheduled,
		Lease: 30 * time.Second, MaxEarly: time.Hour, MaxLate: time.Hour,
		Overlap: store.OverlapAllow, MaxAttempts: 3, HistorySize: 100,
	}
}

func mustWin(t testing.TB, b *backend, q store.ClaimRequest) store.ClaimAnswer {
	t.Helper()
	a, err := b.Claim(t.Context(), q)
	if err != nil || a.Verdict != store.VerdictWon {
		t.Fatalf("claim of %q, slot %d: %+v, %v; want a grant", q.Job, q.Slot, a, err)
	}
	return a
}

func mustFinish(t testing.TB, b *backend, q store.ClaimRequest, token store.Token) {
	t.Helper()
	a, err := b.Finish(t.Context(), store.FinishRequest{Job: q.Job, Slot: q.Slot, Token: token, Outcome: store.OutcomeSuccess})
	if err != nil || !a.Recorded {
		t.Fatalf("finish of %q, slot %d: %+v, %v; want it recorded", q.Job, q.Slot, a, err)
	}
}
