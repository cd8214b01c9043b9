package recordcontract

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// testLocks increments a counter concurrently, first while the counter has no record. The counter
// is the second key in lock, and the first key differs for every step.
func (t storeTester) testLocks() {
	counter := t.key("counter")
	for round := range 2 {
		seen := make([]int, workers)
		t.forEach(workers, func(i int) {
			t.step([]string{t.key(fmt.Sprint("a", i)), counter}, []Range{keyRange(counter)}, func(found []Record, _ int64) ([]Record, error) {
				seen[i] = numberIn(found, counter)
				time.Sleep(10 * time.Millisecond) // lets the other steps read, unless they are locked out
				return []Record{t.record("counter", seen[i]+1)}, nil
			})
		})
		slices.Sort(seen)
		for i, n := range seen {
			if first := round * workers; n != first+i {
				t.fail(call{"Store.Step", fmt.Sprintf("%d concurrent steps that each lock another key and %q, and increment that counter (0 means no record)", workers, counter)},
					fmt.Sprintf("the steps that succeed read each value from %d to %d once", first, first+workers-1), fmt.Sprintf("they read %v", seen))
			}
		}
	}
}

// whileLocked runs a step that changes the record "a" from 1 to 2. While the step is in decide, it
// starts inside, and keeps the step there until inside calls release or returns.
func (t storeTester) whileLocked(inside func(release func())) {
	t.write(t.record("a", 1))
	locked, released := make(chan struct{}), make(chan struct{})
	signalLocked, release := sync.OnceFunc(func() { close(locked) }), sync.OnceFunc(func() { close(released) })
	lock, ranges := []string{t.key("a")}, []Range{keyRange(t.key("a"))}
	t.parallel(func() {
		defer signalLocked()
		t.step(lock, ranges, func([]Record, int64) ([]Record, error) {
			signalLocked()
			<-released
			return []Record{t.record("a", 2)}, nil
		})
	}, func() {
		defer release()
		<-locked
		inside(release)
	})
}

func (t storeTester) testReadDuringStep() {
	t.whileLocked(func(release func()) {
		ranges := []Range{keyRange(t.key("a"))}
		c := readCall(ranges...).after("a step locked that key and while the step is in decide")
		const timeout = callTimeout / 2 // expires before the step's own timeout
		timer := time.AfterFunc(timeout, release)
		found, _ := t.read(ranges...)
		if !timer.Stop() {
			t.abort(c, "a result while the step holds its lock", fmt.Sprintf("no result within %v", timeout), "timed out")
		}
		t.wantRecords(c, []Record{t.record("a", 1)}, found)
	})
}

func (t storeTester) testClockAfterLocks() {
	lock, read := []string{t.key("a")}, keyRange(t.key("a"))
	var found []Record
	var now, beforeRelease int64
	t.whileLocked(func(release func()) {
		t.run(func() { found, now = t.readInStep(lock, read) }, func() {
			defer release()
			time.Sleep(clockWait)
			beforeRelease = t.now()
		})
	})
	// A step that saw the write read its records after the release.
	if numberIn(found, lock[0]) == 2 && now < beforeRelease-clockSlack {
		t.fail(stepCall(lock, read).after("another step locked that key"),
			fmt.Sprintf("a time of at least %d, when the other step still held the lock", beforeRelease), fmt.Sprint(now))
	}
}

func (t storeTester) testClockAfterRecords() {
	read := keyRange(t.key("a"))
	start := t.now() // times are stored relative to start, so that they fit in an int
	t.readWhileWriting(func() {
		found, now := t.read(read)
		if written := start + int64(numberIn(found, read.From)); now < written-clockSlack {
			t.fail(readCall(read), fmt.Sprintf("a time of at least %d, the time of the step whose write it returned", written), fmt.Sprint(now))
		}
	}, func() {
		for range 10 {
			t.step([]string{read.From}, nil, func(_ []Record, now int64) ([]Record, error) {
				return []Record{t.record("a", int(now-start))}, nil
			})
		}
	})
}

// generation returns the records of a multi-record write, which all hold the number n.
func (t storeTester) generation(n int) (records []Record) {
	for i := range 20 {
		records = append(records, t.record(fmt.Sprintf("k%02d", i), n))
	}
	return records
}

// testAtomicVisibility relies on Read reading its ranges in order: once it has seen a write in one
// range, it must see the same step's write in every later range.
func (t storeTester) testAtomicVisibility() {
	keys := keysOf(t.generation(0))
	first, last := keys[0], keys[len(keys)-1]
	t.readWhileWriting(func() {
		found, _ := t.read(keyRange(first), keyRange(last))
		if a, b := numberIn(found, first), numberIn(found, last); b < a {
			t.fail(call{"Store.Step or Store.Read", fmt.Sprintf("a Read of %q and then %q, while steps write the same increasing number to both", first, last)},
				fmt.Sprintf("at least %d in the second record, as in the first", a), fmt.Sprint(b))
		}
		first, last = last, first
	}, func() {
		for n := range 10 {
			t.write(t.generation(n + 1)...)
		}
	})
}

// testCancellation cancels steps at several points of their write.
func (t storeTester) testCancellation() {
	const steps = 5
	start := time.Now()
	t.write(t.generation(0)...)
	stepTime := min(time.Since(start), time.Second)
	lock := []string{t.key("k00")}
	for n := 1; n <= steps; n++ {
		write, delay := t.generation(n), stepTime*time.Duration(n-1)/steps
		c := call{"Store.Step", fmt.Sprintf("decide returns %d records, and the context is cancelled %v later", len(write), delay)}
		err := t.invoke(c, func(ctx context.Context) error {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			return t.store.Step(ctx, lock, nil, func([]Record, int64) ([]Record, error) {
				time.AfterFunc(delay, cancel)
				return write, nil
			})
		})
		found, _ := t.readInStep(lock, t.everything()) // the lock waits for a commit that is still in flight
		written := 0
		for _, r := range write {
			if numberIn(found, r.Key) == n {
				written++
			}
		}
		got := fmt.Sprintf("%d records were written, and Step returned %s", written, describeError(err))
		switch {
		case err == nil && written < len(write):
			t.fail(c, "all records are written if Step returns nil", got)
		case written > 0 && written < len(write):
			t.fail(c, "all records are written, or none", got)
		case written > 0 && (errors.Is(err, ErrRetry) || errors.Is(err, store.ErrNotApplied)):
			t.fail(c, "no store.ErrNotApplied, record.ErrAgain or record.ErrHeld after a write", got)
		}
	}
}
