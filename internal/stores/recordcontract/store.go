package recordcontract

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// CheckStore tests s and returns the first failure, or nil. It writes only keys that begin with
// prefix, which must end in a dot, and deletes them afterwards. It calls open at most once, for a
// second client of the same store; open may fail, block, break s or return s.
func CheckStore(ctx context.Context, s Store, open func(context.Context) (Store, error), prefix string) *Failure {
	bind := func(t *tester) storeTester { return storeTester{tester: t, store: s} }
	if f := runRules(ctx, prefix, storeRules, bind, storeTester.cleanUp); f != nil {
		return f
	}

	// A database session may take its own abandoned lock again, so repeat unlockRule with a second
	// client. This comes last, because opening that client may break s.
	prefix += "second."
	second := openSecond(ctx, s, open, []string{prefix + "lock"})
	if second == nil {
		return nil
	}

	last := rule[storeTester]{text: unlockRule, test: func(t storeTester) { t.testUnlock(second) }}
	return runRules(ctx, prefix, []rule[storeTester]{last}, bind, storeTester.cleanUp)
}

var storeRules = []rule[storeTester]{
	{text: "a step calls decide, and its writes are visible when it returns", test: storeTester.testWrites},
	{text: "empty Data deletes a record, even one that does not exist", test: storeTester.testDeletes},
	{text: "if decide returns an error or no records, Step writes nothing and returns that error, or nil", test: storeTester.testRefusals},
	{text: "a range selects the keys with From <= key < To, compared byte by byte", test: storeTester.testRangeEnds},
	{text: "a range selects its Limit lowest keys, or with Last its Limit highest keys", test: storeTester.testLimits},
	{text: "a key has up to 250 characters", test: func(t storeTester) { t.roundTrip(t.longestKeys()...) }},
	{text: "Data is any UTF-8 JSON text of less than 1 MB", test: storeTester.testData},
	{text: "a range selects all matching records up to its Limit, however many", test: storeTester.testLargeRange},
	{text: "Step and Read return the current time of one clock in Unix milliseconds", test: storeTester.testClock, clocked: true},
	{text: "Step locks every key in lock, including keys without a record, until its writes are visible", test: storeTester.testLocks},
	{text: "Read does not wait for the locks of a step", test: storeTester.testReadDuringStep},
	{text: "Step reads the clock after it has acquired its locks", test: storeTester.testClockAfterLocks, clocked: true},
	{text: "Read reads the clock after the records", test: storeTester.testClockAfterRecords, clocked: true},
	{text: "a step writes all of its records or none", test: storeTester.testAtomicVisibility},
	// This rule comes before the others that cancel steps, where an abandoned lock would cause a mere timeout.
	{text: unlockRule, test: func(t storeTester) { t.testUnlock(t.store) }},
	{text: failedReadsRule, test: storeTester.testFailedReads},
	{text: "a cancelled step writes all of its records or none, and its error does not deny a write", test: storeTester.testCancellation},
}

const (
	noLimit      = 1_000_000
	maxStepWrite = 500 // the number of records that package record deletes in one step
)

type storeTester struct {
	*tester
	store Store
}

// keyRange returns the range that selects only key. No character of a key sorts before "-".
func keyRange(key string) Range { return Range{From: key, To: key + "-", Limit: 1} }

// everything returns the range of all keys of this execution. The prefix ends in ".", and "/" is the
// next character.
func (t storeTester) everything() Range {
	return Range{From: t.prefix, To: t.prefix[:len(t.prefix)-1] + "/", Limit: noLimit}
}

// spareLock returns a lock on a key that never has a record.
func (t storeTester) spareLock() []string { return []string{t.key("lock")} }

func readCall(ranges ...Range) call { return call{method: "Store.Read", input: describeRanges(ranges)} }

func stepCall(lock []string, ranges ...Range) call {
	return call{method: "Store.Step", input: fmt.Sprintf("lock %s, read %s", describeKeys(lock), describeRanges(ranges))}
}

func (t storeTester) read(ranges ...Range) ([]Record, int64) {
	var found []Record
	var now int64
	c := readCall(ranges...)
	err := t.invoke(c, func(ctx context.Context) (err error) {
		found, now, err = t.store.Read(ctx, ranges)
		return err
	})
	t.must(c, err)
	return found, now
}

// tryStep runs a step, and repeats it for as long as the store requests a retry.
func (t storeTester) tryStep(c call, lock []string, ranges []Range, decide Decide) error {
	decided := false
	err := t.invoke(c, func(ctx context.Context) error {
		for {
			decided = false
			err := t.store.Step(ctx, lock, ranges, func(found []Record, now int64) ([]Record, error) {
				decided = true
				write, err := decide(found, now)
				t.track(write...)
				return write, err
			})
			if !errors.Is(err, ErrRetry) || ctx.Err() != nil {
				return err
			}
			time.Sleep(rand.N(10 * time.Millisecond))
		}
	})

	if err == nil && !decided {
		t.fail(c, "a call of decide", "Step returned nil without calling decide")
	}
	return err
}

func (t storeTester) step(lock []string, ranges []Range, decide Decide) {
	c := stepCall(lock, ranges...)
	t.must(c, t.tryStep(c, lock, ranges, decide))
}

// readInStep returns the arguments of decide in a step that writes nothing.
func (t storeTester) readInStep(lock []string, ranges ...Range) (found []Record, now int64) {
	t.step(lock, ranges, func(records []Record, at int64) ([]Record, error) {
		now = at
		found = slices.Clone(records)
		for i := range found { // the store may reuse the memory when the step ends
			found[i].Data = slices.Clone(found[i].Data)
		}
		return nil, nil
	})
	return found, now
}

func (t storeTester) write(records ...Record) {
	for batch := range slices.Chunk(records, maxStepWrite) {
		c := call{method: "Store.Step", input: "decide returns " + describeRecords(batch)}
		decide := func([]Record, int64) ([]Record, error) { return batch, nil }
		t.must(c, t.tryStep(c, t.spareLock(), nil, decide))
	}
}

// wantSelected fails unless both Read and Step find want in the ranges.
func (t storeTester) wantSelected(want []Record, ranges ...Range) {
	found, _ := t.read(ranges...)
	t.wantRecords(readCall(ranges...), want, found)

	found, _ = t.readInStep(t.spareLock(), ranges...)
	t.wantRecords(stepCall(t.spareLock(), ranges...), want, found)
}

// wantStored fails unless want is all that is stored after a step, which the text describes. Either
// method can be the cause, so the failure names both.
func (t storeTester) wantStored(step string, want ...Record) {
	found, _ := t.read(t.everything())
	t.wantRecords(call{method: "Store.Step or Store.Read", input: "a Read of all keys, after a Step in which " + step}, want, found)
}

// roundTrip writes records, which must replace all earlier ones, and reads them back.
func (t storeTester) roundTrip(records ...Record) {
	t.write(records...)
	t.wantStored("decide returned "+describeRecords(records), records...)
	t.wantSelected(records, t.everything())
}

func (t storeTester) cleanUp() {
	found, _ := t.read(t.everything())

	var deletes []Record
	for _, key := range t.keysToClean(keysOf(found)) {
		deletes = append(deletes, Record{Key: key})
	}
	t.write(deletes...)
}

func (t storeTester) testWrites() {
	t.wantSelected(nil, t.everything())
	t.roundTrip(t.record("a", 1))
	t.roundTrip(t.record("a", 2), t.record("b", 3))
}

func (t storeTester) testDeletes() {
	t.write(t.named("a", "a.b", "c")...)
	write := []Record{{Key: t.key("a")}, {Key: t.key("c"), Data: []byte{}}, t.record("d", 1), {Key: t.key("missing")}}
	t.write(write...)
	t.wantStored("decide returned "+describeRecords(write), t.record("a.b", 1), t.record("d", 1))
	t.roundTrip(t.named("a", "a.b", "d")...)
}

func (t storeTester) testRefusals() {
	lock := []string{t.key("a")}
	refusal := errors.New("decide refused")

	c := call{method: "Store.Step", input: "decide returns a record and an error"}
	err := t.tryStep(c, lock, nil, func([]Record, int64) ([]Record, error) { return t.named("a"), refusal })
	if err == nil {
		t.fail(c, "the error of decide", "no error")
	}
	if !errors.Is(err, refusal) {
		t.abort(c, "the error of decide, or an error that wraps it", describeError(err), err.Error())
	}
	t.wantStored("decide returned a record and an error")

	t.readInStep(lock)
	t.wantStored("decide returned no records")
}

func (t storeTester) testRangeEnds() {
	all := t.named(similarKeys...)
	t.write(all...)

	for i, r := range all {
		t.wantSelected(all[:i], Range{From: t.prefix, To: r.Key, Limit: noLimit})
		t.wantSelected(all[i:], Range{From: r.Key, To: t.key("~"), Limit: noLimit})
		t.wantSelected(all[i:i+1], keyRange(r.Key))
	}

	t.wantSelected(all[2:3], Range{From: t.key("a."), To: t.key("a/"), Limit: noLimit}) // only "a.b"
	t.wantSelected(nil, Range{From: t.key("a"), To: t.key("a"), Limit: noLimit})
	t.wantSelected(nil, keyRange(t.key("a1")))
}

func (t storeTester) testLimits() {
	all := t.series(6)
	t.write(all[3], all[0], all[5], all[1], all[4], all[2]) // the order of insertion must not matter

	// Both ranges contain the four records all[1:5].
	lowest := func(limit int) Range { return Range{From: all[1].Key, To: all[5].Key, Limit: limit} }
	highest := func(limit int) Range { return Range{From: all[1].Key, To: all[5].Key, Limit: limit, Last: true} }
	for _, limit := range []int{1, 3, 4, 5} {
		n := min(limit, 4)
		t.wantSelected(all[1:1+n], lowest(limit))
		t.wantSelected(all[5-n:5], highest(limit))
	}

	// Each range has a limit of its own, and an empty range does not end the read.
	t.wantSelected([]Record{all[0], all[1], all[3], all[4]}, highest(2), keyRange(t.key("missing")), lowest(1), keyRange(all[0].Key))
	t.wantSelected(all[1:5], lowest(3), highest(3))
}

func (t storeTester) testData() {
	for _, data := range awkwardData {
		t.roundTrip(Record{Key: t.key("a"), Data: []byte(data)})
	}

	t.roundTrip(Record{Key: t.key("a"), Data: dataOfSize(maxDataLen)})
}

func (t storeTester) testLargeRange() {
	all := t.series(1050) // more than the usual page size of 1,000
	t.roundTrip(all...)

	last := t.everything()
	last.Limit = len(all) - 10
	last.Last = true
	t.wantSelected(all[10:], last)

	var ranges []Range
	for _, r := range all[:200] {
		ranges = append(ranges, keyRange(r.Key))
	}
	t.wantSelected(all[:200], ranges...)
}

func (t storeTester) now() int64 {
	_, now := t.read(t.everything())
	return now
}

func (t storeTester) testClock() {
	t.checkClock(readCall(t.everything()), t.now)

	before := t.now()
	_, now := t.readInStep(t.spareLock(), t.everything())
	t.wantBetween(stepCall(t.spareLock(), t.everything()), before, now, t.now())
}
