package recordcontract

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// testOneWinner sends concurrent Sets with the same revision, alternately to create a record and to
// replace it.
func (t cellsTester) testOneWinner() {
	for round := range 10 {
		name := fmt.Sprint("k", round/2) // an even round creates the record, and the next round replaces it
		rev := t.cell(t.key(name)).Rev
		errs := make([]error, workers)
		record := func(i int) Record { return t.record(name, round*workers+i) }
		t.forEach(workers, func(i int) { _, errs[i] = t.trySet(record(i), rev) })

		c := call{method: "Cells.Set", input: fmt.Sprintf("%d concurrent calls for %q with the current %s", workers, t.key(name), describeRev(rev))}
		var winners []Record
		for i, err := range errs {
			if !errors.Is(err, ErrChanged) {
				t.must(c, err)
				winners = append(winners, record(i))
			}
		}
		if len(winners) == 0 { // the previous write may still have been pending; see eventually
			t.set(record(0), rev)
			winners = append(winners, record(0))
		}

		if len(winners) > 1 {
			t.fail(c, "one call succeeds, and the others return ErrChanged", fmt.Sprintf("%d calls succeeded", len(winners)))
		}
		t.wantStored(winners[0])
	}
}

// testOwnRevisions overwrites one record concurrently. A Set that reads the revision after its write
// then often returns the same revision as another call.
func (t cellsTester) testOwnRevisions() {
	t.set(t.record("a", 0), 0)

	revs := make([]uint64, 4*workers)
	t.forEach(len(revs), func(i int) {
		// An error is no failure, because a store may limit the writes to one key.
		if rev, err := t.trySet(t.record("a", i+1), AnyRev); err == nil {
			revs[i] = rev
		}
	})

	c := call{method: "Cells.Set", input: fmt.Sprintf("%d concurrent calls for %q with AnyRev", workers, t.key("a"))}
	for i, rev := range revs {
		if rev != 0 && slices.Contains(revs[:i], rev) {
			t.fail(c, "a different revision from each call", describeRev(rev)+" from two calls")
		}
	}

	// Outlast such a limit, because the cleanup does not retry.
	eventually(func() bool {
		_, err := t.trySet(Record{Key: t.key("a")}, AnyRev)
		return err == nil
	})
}

// testCancellation cancels Sets at several points of their round trip.
func (t cellsTester) testCancellation() {
	const sets = 5
	start := time.Now()
	t.set(t.record("a", 1), 0)
	setTime := min(time.Since(start), time.Second)

	for i, r := range t.series(sets) {
		delay := setTime * time.Duration(i) / sets
		c := call{method: "Cells.Set", input: fmt.Sprintf("%s, rev 0, and the context is cancelled after %v", describeRecord(r), delay)}
		t.track(r)
		err := t.invoke(c, func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, delay)
			defer cancel()
			_, err := t.cells.Set(ctx, r, 0)
			return err
		})
		if err == nil {
			t.wantStored(r)
		}

		// Create the record, so that a write that is still in flight cannot succeed after the cleanup.
		_, createErr := t.trySet(r, 0)
		wasWritten := errors.Is(createErr, ErrChanged)
		deniedWrite := errors.Is(err, ErrChanged) || errors.Is(err, store.ErrNotApplied)
		if !wasWritten {
			t.must(setCall(r, 0), createErr)
		} else if deniedWrite {
			t.fail(c, "nil or an error of another class, because the record was written", describeError(err))
		}
	}
}

// testFailedReads cancels calls of Get and Keys.
func (t cellsTester) testFailedReads() {
	all := t.series(3)
	t.roundTrip(all...)
	keys := keysOf(all)

	t.cancelReads(getCall(keys...), keys, func(ctx context.Context) (found []string, err error) {
		cells, err := t.cells.Get(ctx, keys)
		for _, cell := range cells {
			found = append(found, cell.Key)
		}
		return found, err
	})
	t.cancelReads(keysCall(t.prefix), keys, func(ctx context.Context) ([]string, error) { return t.cells.Keys(ctx, t.prefix) })
}

func unchangedCall(key string, rev uint64) call {
	return call{method: "Confirmer.Unchanged", input: fmt.Sprintf("%q, %s", key, describeRev(rev))}
}

// isUnchanged reports whether Unchanged returns nil instead of ErrChanged.
func (t cellsTester) isUnchanged(key string, rev uint64) bool {
	c := unchangedCall(key, rev)
	err := t.invoke(c, func(ctx context.Context) error { return t.cells.Unchanged(ctx, key, rev) })
	if !errors.Is(err, ErrChanged) {
		t.must(c, err)
	}
	return err == nil
}

func (t cellsTester) testUnchanged() {
	key := t.key("a")

	// verify checks that Unchanged accepts the key's current revision, and rejects the wrong ones.
	verify := func(wrong ...uint64) {
		cell := t.cell(key)
		if !eventually(func() bool { return t.isUnchanged(key, cell.Rev) }) {
			t.fail(unchangedCall(key, cell.Rev).after("Get returned %s", describeCell(cell)), "no error", "ErrChanged")
		}
		for _, rev := range wrong {
			if t.isUnchanged(key, rev) {
				t.fail(unchangedCall(key, rev).after("Get returned %s", describeCell(cell)), "ErrChanged", "no error")
			}
		}
	}

	verify()
	first := t.set(t.record("a", 1), t.cell(key).Rev)
	verify(0)
	second := t.set(t.record("a", 2), first)
	verify(0, first)
	t.set(Record{Key: key}, second)
	verify(first, second)
}

// testPendingWrites confirms revisions while they are being replaced. The write that replaces a
// revision must not be older than the last confirmation of that revision.
func (t cellsTester) testPendingWrites() {
	key := t.key("a")
	confirmedAt := map[uint64]int64{} // by revision
	replacedAt := map[uint64]int64{}  // by revision
	rev := t.set(t.record("a", 0), 0)

	confirm := func() {
		seen := t.cell(key).Rev
		now := t.now()
		if t.isUnchanged(key, seen) {
			confirmedAt[seen] = now
		}
	}
	replace := func() {
		for n := range 20 {
			next := t.set(t.record("a", n+1), rev)
			replacedAt[rev] = t.cell(key).Time
			rev = next
		}
	}
	t.readWhileWriting(confirm, replace)

	for rev, replaced := range replacedAt {
		if confirmed := confirmedAt[rev]; replaced < confirmed-clockSlack {
			t.fail(unchangedCall(key, rev).after("Now returned %d", confirmed),
				fmt.Sprintf("ErrChanged, because a write with the time %d replaced that revision", replaced), "no error")
		}
	}
}
