package recordcontract

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// CheckCells tests c and returns the first failure, or nil. It writes only keys that begin with
// prefix, which must end in a dot, and deletes them afterwards.
func CheckCells(ctx context.Context, c Cells, prefix string) *Failure {
	rules := cellsRules
	if c.Unchanged != nil {
		rules = slices.Concat(rules, confirmerRules)
	}

	newTester := func(t *tester) cellsTester { return cellsTester{tester: t, cells: c} }
	return runRules(ctx, prefix, rules, newTester, cellsTester.cleanUp)
}

const (
	keysMethod      = "Cells.Keys"
	keysRule        = "Keys returns exactly the keys that begin with the prefix and have a record"
	failedReadsRule = "a read that fails returns an error, not fewer records"
	manyRecordsRule = "Get and Keys return all matching records, even if the server responds with a page or a part of a batch"
)

// brokenRule returns the rule to quote if c fails during the test of the given rule. The tests of
// other methods call Keys too, to verify their writes and to clean up.
func brokenRule(tested string, c call) string {
	if c.method == keysMethod && tested != failedReadsRule && tested != manyRecordsRule {
		return keysRule
	}
	return tested
}

var cellsRules = []rule[cellsTester]{
	{text: "Get returns the last Set of exactly the requested keys, with the revision that Set returned", test: cellsTester.testWrites},
	{text: "if the revision differs, Set writes nothing and returns ErrChanged", test: cellsTester.testConditions},
	{text: "empty Data deletes a record if the revision matches, even a record that does not exist", test: cellsTester.testDeletes},
	{text: "a key never has the same revision twice, even after its record was deleted", test: cellsTester.testRevisions},
	{text: keysRule, test: cellsTester.testPrefixes},
	{text: "a key has up to 250 characters", test: func(t cellsTester) { t.roundTrip(t.longestKeys()...) }},
	{text: "Data is any UTF-8 JSON text of less than 1 MB, or of up to MaxRecordSize bytes with a SizeLimiter", test: cellsTester.testData},
	{text: manyRecordsRule, test: cellsTester.testManyRecords},
	{text: "Now returns the current time in Unix milliseconds", test: func(t cellsTester) { t.checkClock(nowCall, t.now) }, clocked: true},
	{text: "Cell.Time is the time of the last write on the clock of Now, and equal for all readers", test: cellsTester.testWriteTimes, clocked: true},
	{text: "Set compares the revision and writes in one atomic step", test: cellsTester.testOneWinner},
	{text: "Set returns the revision of its own write, not that of a later read", test: cellsTester.testOwnRevisions},
	{text: "Set compares the revision and deletes in one atomic step", test: cellsTester.testStalledDeletes},
	{text: "Set does not restore a record that was deleted during the call", test: cellsTester.testStalledWrites},
	{text: failedReadsRule, test: cellsTester.testFailedReads},
	{text: "after ErrChanged or store.ErrNotApplied, nothing was written", test: cellsTester.testCancellation},
}

var confirmerRules = []rule[cellsTester]{
	{text: "Unchanged returns nil if the key has the revision, and ErrChanged otherwise", test: cellsTester.testUnchanged},
	{text: "Unchanged returns nil only if no write with an earlier time can still be committed", test: cellsTester.testPendingWrites, clocked: true},
}

type cellsTester struct {
	*tester
	cells Cells
}

var nowCall = call{method: "Cells.Now", input: "no arguments"}

func getCall(keys ...string) call { return call{method: "Cells.Get", input: describeKeys(keys)} }

func keysCall(prefix string) call {
	return call{method: keysMethod, input: fmt.Sprintf("prefix %q", prefix)}
}

func setCall(r Record, rev uint64) call {
	return call{method: "Cells.Set", input: describeRecord(r) + ", " + describeRev(rev)}
}

func (t cellsTester) now() int64 {
	var now int64
	err := t.invoke(nowCall, func(ctx context.Context) (err error) {
		now, err = t.cells.Now(ctx)
		return err
	})
	t.must(nowCall, err)
	return now
}

func (t cellsTester) keys(prefix string) []string {
	var keys []string
	c := keysCall(prefix)
	err := t.invoke(c, func(ctx context.Context) (err error) {
		keys, err = t.cells.Keys(ctx, prefix)
		return err
	})
	t.must(c, err)
	return keys
}

func (t cellsTester) get(keys ...string) []Cell {
	var found []Cell
	c := getCall(keys...)
	err := t.invoke(c, func(ctx context.Context) (err error) {
		found, err = t.cells.Get(ctx, keys)
		return err
	})
	t.must(c, err)
	return found
}

// cell returns the cell of key. For a key without a record, that is the zero Cell or a deleted
// record with its revision.
func (t cellsTester) cell(key string) Cell {
	if found := t.get(key); len(found) > 0 {
		return found[0]
	}
	return Cell{}
}

func (t cellsTester) trySet(r Record, rev uint64) (uint64, error) {
	t.track(r)

	var next uint64
	c := setCall(r, rev)
	err := t.invoke(c, func(ctx context.Context) (err error) {
		next, err = t.cells.Set(ctx, r, rev)
		return err
	})

	isStored := err == nil && len(r.Data) > 0
	isReserved := next == 0 || next == AnyRev
	if isStored && isReserved {
		t.fail(c, "a revision other than 0 and AnyRev", describeRev(next))
	}
	return next, err
}

// eventually calls try until it returns true, and reports whether it did. It is for calls that may
// return ErrChanged although the revision matches: a replicated store such as a NATS cluster can
// treat a write as pending for a moment after acknowledging it. Package record retries such calls
// too. The limit is a number of tries, so that a stalled machine does not use it up.
func eventually(try func() bool) bool {
	const tries, delay = 150, 100 * time.Millisecond
	for range tries {
		if try() {
			return true
		}
		time.Sleep(delay)
	}
	return false
}

// set writes r, which must succeed.
func (t cellsTester) set(r Record, rev uint64) uint64 {
	var next uint64
	var err error
	eventually(func() bool {
		next, err = t.trySet(r, rev)
		return rev == AnyRev || !errors.Is(err, ErrChanged)
	})

	if errors.Is(err, ErrChanged) {
		t.fail(setCall(r, rev), "no error, because the revision matches", "ErrChanged")
	}
	t.must(setCall(r, rev), err)
	return next
}

// wantChanged fails unless err is ErrChanged.
func (t cellsTester) wantChanged(c call, err error) {
	if err == nil {
		t.fail(c, "ErrChanged", "no error")
	}
	if !errors.Is(err, ErrChanged) {
		t.abort(c, "ErrChanged", describeError(err), err.Error())
	}
}

// wantConflict fails unless a Set with the wrong revision rev is rejected and changes nothing.
func (t cellsTester) wantConflict(r Record, rev uint64) {
	before := t.cell(r.Key)
	c := setCall(r, rev).after("Get returned %s", describeCell(before))
	_, err := t.trySet(r, rev)
	t.wantChanged(c, err)

	if after := t.cell(r.Key); after.Rev != before.Rev || !sameJSON(after.Data, before.Data) {
		t.fail(c, "an unchanged record", "ErrChanged, and then Get returned "+describeCell(after))
	}
}

func describeCell(c Cell) string {
	if c.Key == "" {
		return "no record"
	}
	return fmt.Sprintf("%s at %s", describeRecord(c.Record), describeRev(c.Rev))
}

// recordsIn returns the records of the cells, except for deleted records.
func recordsIn(cells []Cell) (records []Record) {
	for _, c := range cells {
		if len(c.Data) > 0 {
			records = append(records, c.Record)
		}
	}
	return records
}

// wantStored fails unless Get returns r, which was just written or deleted. Either method can be
// the cause, so the failure names both.
func (t cellsTester) wantStored(r Record) {
	c := call{method: "Cells.Set or Cells.Get", input: "a Get of the key, after a Set of " + describeRecord(r)}
	t.wantRecords(c, recordsIn([]Cell{{Record: r}}), recordsIn(t.get(r.Key)))
}

// roundTrip writes records, which must replace all earlier ones, and reads them back.
func (t cellsTester) roundTrip(records ...Record) {
	t.forEach(len(records), func(i int) { t.set(records[i], AnyRev) })
	t.wantStored(records[0])

	keys := keysOf(records)
	t.wantRecords(getCall(keys...), records, recordsIn(t.get(keys...)))
	t.wantKeys(keysCall(t.prefix), keys, t.keys(t.prefix))
}

func (t cellsTester) cleanUp() {
	keys := t.keysToClean(t.keys(t.prefix))
	t.forEach(len(keys), func(i int) { t.set(Record{Key: keys[i]}, AnyRev) })
}

func (t cellsTester) testWrites() {
	key := t.key("a")
	t.wantRecords(getCall(key), nil, recordsIn(t.get(key)))

	var rev uint64
	for n := range 2 {
		r := t.record("a", n)
		rev = t.set(r, rev)
		t.wantStored(r)
		if got := t.cell(key).Rev; got != rev {
			c := call{method: "Cells.Set or Cells.Get", input: "a Get of the key, after a Set of " + describeRecord(r)}
			t.fail(c, describeRev(rev)+", which Set returned", describeRev(got))
		}
	}

	all := t.named(similarKeys...)
	t.roundTrip(all...)

	// Read two of the records, among keys that have none.
	want := []Record{all[0], all[8]}
	some := []string{t.key("missing"), want[0].Key, t.key("a1"), want[1].Key}
	t.wantRecords(getCall(some...), want, recordsIn(t.get(some...)))
}

func (t cellsTester) testConditions() {
	stale := t.set(t.record("a", 1), 0)
	t.wantConflict(t.record("a", 2), 0)
	t.set(t.record("a", 3), stale)
	t.wantConflict(t.record("a", 4), stale)
	t.wantConflict(t.record("missing", 5), stale)
}

func (t cellsTester) testDeletes() {
	deletion := Record{Key: t.key("a")}
	t.set(t.record("a.b", 1), 0)
	stale := t.set(t.record("a", 1), 0)
	current := t.set(t.record("a", 2), stale)

	t.wantConflict(deletion, stale)
	t.wantConflict(deletion, 0)

	t.set(deletion, current)
	t.wantStored(deletion)
	t.wantConflict(t.record("a", 3), current)

	t.set(Record{Key: t.key("missing"), Data: []byte{}}, AnyRev)
	t.set(Record{Key: t.key("absent")}, 0)
	t.wantKeys(keysCall(t.prefix).after("all other keys were deleted"), []string{t.key("a.b")}, t.keys(t.prefix))
}

// testRevisions always writes the same data, because a hash of the data is not a valid revision.
func (t cellsTester) testRevisions() {
	r := t.record("a", 1)
	var used []uint64
	for deletes := range 3 {
		for _, rev := range []uint64{t.cell(r.Key).Rev, AnyRev} {
			next := t.set(r, rev)
			if slices.Contains(used, next) {
				c := setCall(r, rev).after("%d writes and %d deletes of the key", len(used), deletes)
				t.fail(c, fmt.Sprintf("a revision other than %v", used), describeRev(next))
			}
			used = append(used, next)
		}
		t.set(Record{Key: r.Key}, AnyRev)
	}
}

func (t cellsTester) testPrefixes() {
	all := t.named("a", "a.b", "a.b.c", "a/b", "a/b.c", "a-b.c", "a_b.c", "a=b.c", "ab.c", "b.a.c")
	t.roundTrip(all...)

	for _, name := range []string{"a.", "a.b.", "a/b.", "a_b.", "a=b.", "missing."} {
		prefix := t.key(name)
		t.wantKeys(keysCall(prefix), withPrefix(keysOf(all), prefix), t.keys(prefix))
	}
	t.wantKeys(keysCall(""), keysOf(all), withPrefix(t.keys(""), t.prefix))
}

func withPrefix(keys []string, prefix string) []string {
	return slices.DeleteFunc(keys, func(key string) bool { return !strings.HasPrefix(key, prefix) })
}

func (t cellsTester) testData() {
	for _, data := range awkwardData {
		t.roundTrip(Record{Key: t.key("a"), Data: []byte(data)})
	}
	t.roundTrip(Record{Key: t.key("a"), Data: dataOfSize(t.maxDataSize())})
}

// maxDataSize returns the size of the largest Data that the store must accept.
func (t cellsTester) maxDataSize() int {
	if t.cells.MaxRecordSize == nil {
		return maxDataLen
	}

	var limit int
	c := call{method: "SizeLimiter.MaxRecordSize", input: "no arguments"}
	err := t.invoke(c, func(context.Context) error {
		limit = t.cells.MaxRecordSize()
		return nil
	})
	t.must(c, err)

	if limit < 0 {
		t.fail(c, "a size in bytes, or 0", fmt.Sprint(limit))
	}
	if limit == 0 {
		return maxDataLen
	}
	return min(limit, maxDataLen)
}

// testManyRecords reads 2.4 MB, because a server may limit a page by the size of its records, even in
// a listing of keys. The large records are adjacent, so that a Get in batches has them in one batch.
func (t cellsTester) testManyRecords() {
	const total, large, largeSize = 300, 100, 24_000
	size := min(largeSize, t.maxDataSize())

	records := t.series(total)
	for i := range large {
		records[i].Data = dataOfSize(size - i) // distinct sizes expose data under the wrong key
	}
	t.roundTrip(records...)
}

func (t cellsTester) testWriteTimes() {
	key := t.key("a")
	var rev uint64
	for n := range 2 {
		before := t.now()
		rev = t.set(t.record("a", n), rev)
		after := t.now()

		c := call{method: "Cells.Set or Cells.Get", input: fmt.Sprintf("Cell.Time from a Get of %q, after write %d of that key", key, n+1)}
		first := t.cell(key).Time
		t.wantBetween(c, before, first, after)

		time.Sleep(clockWait)
		if second := t.cell(key).Time; second != first {
			t.fail(getCall(key), fmt.Sprintf("Cell.Time %d, as in the previous Get", first), fmt.Sprint(second))
		}
	}
}
