package recordcontract

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// testLocks increments a counter concurrently, first while the counter has no record. The counter
// is the second key in lock, and the first key differs for every step.
func (t storeTester) testLocks() {
	counter := t.key("counter")
	for round := range 2 {
		seen := make([]int, workers)
		t.forEach(workers, func(i int) {
			lock := []string{t.key(fmt.Sprint("a", i)), counter}
			t.step(lock, []Range{keyRange(counter)}, func(found []Record, _ int64) ([]Record, error) {
				seen[i] = numberIn(found, counter)
				time.Sleep(10 * time.Millisecond) // lets the other steps read, unless they are locked out
				return []Record{t.record("counter", seen[i]+1)}, nil
			})
		})

		slices.Sort(seen)
		first := round * workers
		for i, n := range seen {
			if n != first+i {
				input := fmt.Sprintf("%d concurrent steps that each lock another key and %q, "+
					"and increment that counter (0 means no record)", workers, counter)
				want := fmt.Sprintf("the steps that succeed read each value from %d to %d once", first, first+workers-1)
				t.fail(call{method: "Store.Step", input: input}, want, fmt.Sprintf("they read %v", seen))
			}
		}
	}
}

// whileLocked runs a step that changes the record "a" from 1 to 2. While the step is in decide, it
// starts inside, and keeps the step there until inside calls release or returns.
func (t storeTester) whileLocked(inside func(release func())) {
	t.write(t.record("a", 1))

	locked := make(chan struct{})
	released := make(chan struct{})
	signalLocked := sync.OnceFunc(func() { close(locked) })
	release := sync.OnceFunc(func() { close(released) })

	lock := []string{t.key("a")}
	ranges := []Range{keyRange(t.key("a"))}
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
	lock := []string{t.key("a")}
	read := keyRange(t.key("a"))
	var found []Record
	var now, beforeRelease int64

	t.whileLocked(func(release func()) {
		// Read the clock first, because the two steps may occupy all of the backend's connections.
		beforeRelease = t.now() + 2*clockWait.Milliseconds()

		waitingStep := func() { found, now = t.readInStep(lock, read) }
		releaseLater := func() {
			defer release()
			time.Sleep(3 * clockWait)
		}
		t.run(waitingStep, releaseLater)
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

	checkTime := func() {
		found, now := t.read(read)
		if written := start + int64(numberIn(found, read.From)); now < written-clockSlack {
			want := fmt.Sprintf("a time of at least %d, the time of the step whose write it returned", written)
			t.fail(readCall(read), want, fmt.Sprint(now))
		}
	}
	writeTimes := func() {
		for range 10 {
			t.step([]string{read.From}, nil, func(_ []Record, now int64) ([]Record, error) {
				return []Record{t.record("a", int(now-start))}, nil
			})
		}
	}
	t.readWhileWriting(checkTime, writeTimes)
}

// generation returns the records of a multi-record write, which all hold the number n.
func (t storeTester) generation(n, size int) []Record {
	records := slices.Repeat([]Record{t.record("k", n)}, size)
	for i := range records {
		records[i].Key += strconv.Itoa(i)
	}
	return records
}

const (
	minGeneration = 20 // the usual number of records in a multi-record write
	// minOverlaps is the number of steps during whose write a Read must have started.
	minOverlaps = 20
	// overlapTimeout bounds the total time of the steps that no Read overlapped.
	overlapTimeout = 30 * time.Second
)

// overlapDetector is a Store that detects a Read that starts while a step writes, that is after
// decide has returned and before Step returns. It supports one step at a time.
type overlapDetector struct {
	Store
	writing, overlapped atomic.Bool
}

func (d *overlapDetector) Step(ctx context.Context, lock []string, read []Range, decide Decide) error {
	defer d.writing.Store(false)
	return d.Store.Step(ctx, lock, read, func(found []Record, now int64) ([]Record, error) {
		defer d.writing.Store(true)
		return decide(found, now)
	})
}

func (d *overlapDetector) Read(ctx context.Context, read []Range) ([]Record, int64, error) {
	if d.writing.Load() {
		d.overlapped.Store(true)
	}
	return d.Store.Read(ctx, read)
}

// testAtomicVisibility writes until reads have overlapped minOverlaps steps, because on one CPU
// most steps run without a concurrent read. After a step that no read overlapped, the next step
// writes more records and so takes longer.
func (t storeTester) testAtomicVisibility() {
	detector := &overlapDetector{Store: t.store}
	t.store = detector

	t.readWhileWriting(t.wantOneGeneration, func() {
		var missed time.Duration
		size := minGeneration
		overlaps := 0
		for n := 1; overlaps < minOverlaps && t.firstFailure() == nil; n++ {
			start := time.Now()
			records := t.generation(n, size)
			records[size-1].Key = t.key("last") // the last key at any size, in the slice and in key order
			t.write(records...)
			if detector.overlapped.Swap(false) {
				overlaps++
				continue
			}

			size = min(2*size, maxStepWrite)
			missed += time.Since(start)
			if missed > overlapTimeout {
				c := call{method: "Store.Step or Store.Read", input: "steps that write several records, and concurrent reads"}
				want := fmt.Sprintf("reads that start during the writes of %d steps", minOverlaps)
				got := fmt.Sprintf("reads overlapped %d of %d steps", overlaps, n)
				t.abort(c, want, got, noOverlap)
			}
		}
	})
}

// wantOneGeneration relies on Read reading its ranges in order: once it has seen a write in one
// range, it must see the same step's write in every later range. It reads the first, the last and
// the second record of a step, so that it detects a partial write in either direction.
func (t storeTester) wantOneGeneration() {
	keys := []string{t.key("k0"), t.key("last"), t.key("k1")}
	found, _ := t.read(keyRange(keys[0]), keyRange(keys[1]), keyRange(keys[2]))

	for i, later := range keys[1:] {
		first := numberIn(found, keys[i])
		second := numberIn(found, later)
		if second < first {
			input := fmt.Sprintf("a Read of %q and then %q, while steps write the same increasing number to both", keys[i], later)
			want := fmt.Sprintf("at least %d in the second record, as in the first", first)
			t.fail(call{method: "Store.Step or Store.Read", input: input}, want, fmt.Sprint(second))
		}
	}
}

// testFailedReads cancels a Read, and a Step that writes nothing.
func (t storeTester) testFailedReads() {
	all := t.series(minGeneration)
	ranges := []Range{t.everything()}
	t.write(all...)

	t.cancelReads(readCall(ranges...), keysOf(all), func(ctx context.Context) ([]string, error) {
		found, now, err := t.store.Read(ctx, ranges)
		return keysAndClock(found, now), err
	})

	t.cancelReads(stepCall(t.spareLock(), ranges...), keysOf(all), func(ctx context.Context) (keys []string, err error) {
		decided := false
		err = t.store.Step(ctx, t.spareLock(), ranges, func(found []Record, now int64) ([]Record, error) {
			keys = keysAndClock(found, now)
			decided = true
			return nil, nil
		})
		if decided { // decide must never receive a partial result, even if Step fails later
			return keys, nil
		}
		return nil, err
	})
}
