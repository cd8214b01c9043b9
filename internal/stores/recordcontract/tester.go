package recordcontract

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	callTimeout = 30 * time.Second // a call that takes longer is reported as hung
	maxKeyLen   = 250
	maxDataLen  = 999_999 // less than 1 MB under either definition of a megabyte
	workers     = 6       // concurrent callers

	clockTries = 3                     // a rule about time must fail this often, because a clock may be adjusted meanwhile
	clockWait  = 60 * time.Millisecond // long enough for any usable clock to advance
	clockSlack = 2                     // milliseconds by which two readings may differ through rounding
)

// rule is one part of the contract with its test. T is the tester for the interface.
type rule[T any] struct {
	text    string
	test    func(T)
	clocked bool // the test compares readings of the clock
}

// tester holds the state of one execution of a rule's test.
type tester struct {
	ctx    context.Context
	rule   string
	prefix string // of all keys of this execution; ends in a dot

	mu      sync.Mutex
	written map[string]bool // the keys to clean up
	failure *Failure
}

// runRules tests the rules in order and returns the first failure. Each execution has a key prefix
// of its own, and is followed by cleanUp even if it failed.
func runRules[T any](ctx context.Context, prefix string, rules []rule[T], bind func(*tester) T, cleanUp func(T)) *Failure {
	for i, r := range rules {
		for try := 1; ; try++ {
			t := &tester{ctx: ctx, rule: r.text, prefix: fmt.Sprintf("%s%d-%d.", prefix, i, try), written: map[string]bool{}}
			t.run(func() { r.test(bind(t)) })
			t.run(func() { cleanUp(bind(t)) })

			f := t.firstFailure()
			if f == nil {
				break
			}
			mayBeClockAdjustment := r.clocked && f.Err == ""
			if !mayBeClockAdjustment || try == clockTries {
				return f
			}
		}
	}
	return nil
}

// run calls the functions concurrently and waits until each has returned or failed.
func (t *tester) run(functions ...func()) {
	var wg sync.WaitGroup
	for _, f := range functions {
		wg.Go(f)
	}
	wg.Wait()
}

// parallel is like run, but ends the test if it has failed.
func (t *tester) parallel(functions ...func()) {
	t.run(functions...)
	if t.firstFailure() != nil {
		runtime.Goexit()
	}
}

// forEach calls f(0) to f(n-1) on several goroutines, and ends the test if it has failed.
func (t *tester) forEach(n int, f func(i int)) {
	t.parallel(shares(n, f)...)
}

// shares divides the calls f(0) to f(n-1) among the workers.
func shares(n int, f func(i int)) (functions []func()) {
	for first := range workers {
		functions = append(functions, func() {
			for i := first; i < n; i += workers {
				f(i)
			}
		})
	}
	return functions
}

// readWhileWriting calls read repeatedly until write has returned.
func (t *tester) readWhileWriting(read, write func()) {
	done := make(chan struct{})
	writer := func() {
		defer close(done)
		write()
	}
	reader := func() {
		for {
			read()
			select {
			case <-done:
				return
			case <-time.After(200 * time.Microsecond):
			}
		}
	}

	t.parallel(writer, reader)
}

// cancelReads cancels read before it starts and at several points of its round trip. Each call must
// return an error or the keys in want. A cancellation is the only error that every store can be
// made to return.
func (t *tester) cancelReads(c call, want []string, read func(context.Context) (keys []string, err error)) {
	const reads = 4
	start := time.Now()
	_ = t.invoke(c, func(ctx context.Context) error { // only measures the time
		_, err := read(ctx)
		return err
	})
	readTime := min(time.Since(start), time.Second)

	for i := range reads {
		delay := readTime * time.Duration(i) / reads
		c := call{method: c.method, input: fmt.Sprintf("%s, and the context is cancelled after %v", c.input, delay)}
		var got []string
		err := t.invoke(c, func(ctx context.Context) (err error) {
			ctx, cancel := context.WithTimeout(ctx, delay)
			defer cancel()
			got, err = read(ctx)
			return err
		})
		if err == nil {
			t.wantKeys(c, want, got)
		}
	}

	t.cancelAtEachPoll(c, want, read)
}

func (t *tester) key(name string) string { return t.prefix + name }

func (t *tester) record(name string, n int) Record {
	return Record{Key: t.key(name), Data: fmt.Appendf(nil, `{"n":%d}`, n)}
}

// numberIn returns the number that tester.record stored under key, or 0 if there is none.
func numberIn(records []Record, key string) int {
	var value struct{ N int }
	if err := json.Unmarshal(byKey(records)[key], &value); err != nil {
		return 0
	}
	return value.N
}

// series returns n records with ascending keys.
func (t *tester) series(n int) (records []Record) {
	for i := range n {
		records = append(records, t.record(fmt.Sprintf("k%04d", i), i))
	}
	return records
}

// named returns a record for each name.
func (t *tester) named(names ...string) (records []Record) {
	for i, name := range names {
		records = append(records, t.record(name, i))
	}
	return records
}

// longestKeys returns two records whose keys have the maximum length and differ only at the end.
func (t *tester) longestKeys() []Record {
	stem := strings.Repeat("k", maxKeyLen-len(t.prefix)-1)
	return t.named(stem+"1", stem+"2")
}

// similarKeys are names in byte order, which a collation for natural language would reorder or
// consider equal.
var similarKeys = []string{"a", "a-b", "a.b", "a/b", "a0", "a10", "a9", "a=b", "a_b", "aa", "ab", "b"}

// awkwardData holds the values that a store is most likely to alter.
var awkwardData = []string{`{"text":"é 日本 🕑 ' \" \\ % ? $1 \n","big":9007199254740993,"a.b":[null]}`, `1`}

// dataOfSize returns a JSON object of exactly size bytes.
func dataOfSize(size int) []byte {
	const frame = `{"text":""}`
	return fmt.Appendf(nil, `{"text":"%s"}`, strings.Repeat("x", max(0, size-len(frame))))
}

// track records keys for the cleanup, before they are written.
func (t *tester) track(records ...Record) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range records {
		t.written[r.Key] = true
	}
}

// keysToClean returns the tracked keys and those of listed that belong to this execution. A store
// that truncates keys lists keys that were never written.
func (t *tester) keysToClean(listed []string) []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, key := range listed {
		if strings.HasPrefix(key, t.prefix) {
			t.written[key] = true
		}
	}
	return slices.Sorted(maps.Keys(t.written))
}

func (t *tester) firstFailure() *Failure {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failure
}

// call identifies a call in a failure.
type call struct {
	method, input string
	stack         []string // see Failure.Stack
}

// after adds the calls that came before c to its description.
func (c call) after(format string, args ...any) call {
	return call{method: c.method, input: c.input + ", after " + fmt.Sprintf(format, args...)}
}

// fail records a wrong result and ends the goroutine.
func (t *tester) fail(c call, want, got string) { t.abort(c, want, got, "") }

// must fails if a call returned an error.
func (t *tester) must(c call, err error) {
	if err != nil {
		t.abort(c, "no error", "the error: "+err.Error(), err.Error())
	}
}

// abort records a failure and ends the goroutine. A wrong result replaces an earlier error.
func (t *tester) abort(c call, want, got, errText string) {
	short := strings.NewReplacer(t.prefix, "…").Replace

	t.mu.Lock()
	defer t.mu.Unlock()

	replacesError := t.failure != nil && t.failure.Err != "" && errText == ""
	if t.failure == nil || replacesError {
		t.failure = &Failure{
			Rule:   brokenRule(t.rule, c),
			Method: c.method,
			Input:  short(c.input),
			Want:   short(want),
			Got:    short(got),
			Err:    errText,
			Prefix: t.prefix,
			Stack:  c.stack,
		}
	}
	runtime.Goexit()
}

// invoke returns the result of do, which calls the store. It fails if do panics or hangs.
func (t *tester) invoke(c call, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(t.ctx, callTimeout)
	defer cancel()

	returned := make(chan error, 1)
	panicked := make(chan any, 1)
	var stack atomic.Value // holds a []string
	go func() {
		// Take the stack before the deadline, because a call that obeys ctx returns then.
		header := goroutineHeader()
		timer := time.AfterFunc(callTimeout-time.Second, func() { stack.Store(backendStack(header)) })
		defer timer.Stop()

		defer func() {
			if p := recover(); p != nil {
				panicked <- p
			}
		}()
		returned <- do(ctx)
	}()

	select {
	case err := <-returned:
		timedOut := err != nil && ctx.Err() != nil
		if !timedOut {
			return err
		}
	case p := <-panicked:
		t.fail(c, "a result", fmt.Sprintf("a panic: %v", p))
	case <-ctx.Done():
	}

	c.stack, _ = stack.Load().([]string)
	t.abort(c, "a result", fmt.Sprintf("no result within %v", callTimeout), "timed out")
	return nil
}

// wantRecords fails unless got holds the records of want, in any order and possibly repeated.
func (t *tester) wantRecords(c call, want, got []Record) {
	t.wantKeys(c, keysOf(want), keysOf(got))

	wanted := byKey(want)
	for _, r := range got {
		if !sameJSON(wanted[r.Key], r.Data) {
			t.fail(c, describeRecord(Record{Key: r.Key, Data: wanted[r.Key]}), describeRecord(r))
		}
	}
}

// wantKeys fails unless got holds the keys of want, in any order and possibly repeated.
func (t *tester) wantKeys(c call, want, got []string) {
	want = slices.Compact(slices.Sorted(slices.Values(want)))
	got = slices.Compact(slices.Sorted(slices.Values(got)))
	if slices.Equal(want, got) {
		return
	}

	text := describeKeys(got)
	if missing := without(want, got); len(missing) > 0 && len(got) > 0 {
		text += "; missing: " + describeKeys(missing)
	}
	if extra := without(got, want); len(extra) > 0 && len(want) > 0 {
		text += "; unexpected: " + describeKeys(extra)
	}
	t.fail(c, describeKeys(want), text)
}

// checkClock tests that now returns Unix milliseconds and reads the clock in every call.
func (t *tester) checkClock(c call, now func() int64) {
	first := now()
	if year := time.UnixMilli(first).Year(); year < 2000 || year > 2200 {
		t.fail(c, fmt.Sprintf("Unix milliseconds, such as %d", time.Now().UnixMilli()), fmt.Sprint(first))
	}

	time.Sleep(clockWait)
	minimum := first + clockWait.Milliseconds()/2
	if second := now(); second < minimum {
		c = c.after("the same call returned %d and %v passed", first, clockWait)
		t.fail(c, fmt.Sprintf("a time of at least %d", minimum), fmt.Sprint(second))
	}
}

// wantBetween fails unless the time got lies between two readings of the store's clock.
func (t *tester) wantBetween(c call, from, got, to int64) {
	if got < from-clockSlack || got > to+clockSlack {
		t.fail(c, fmt.Sprintf("a time from %d to %d, the store's clock before and after", from, to), fmt.Sprint(got))
	}
}

func without(keys, sorted []string) []string {
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool {
		_, found := slices.BinarySearch(sorted, key)
		return found
	})
}

func keysOf(records []Record) (keys []string) {
	for _, r := range records {
		keys = append(keys, r.Key)
	}
	return keys
}

func byKey(records []Record) map[string][]byte {
	data := map[string][]byte{}
	for _, r := range records {
		data[r.Key] = r.Data
	}
	return data
}

// sameJSON reports whether a and b are the same JSON value. A store may reformat the text.
func sameJSON(a, b []byte) bool {
	if bytes.Equal(a, b) {
		return true
	}

	var values [2]any
	for i, text := range [][]byte{a, b} {
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		if !json.Valid(text) || d.Decode(&values[i]) != nil {
			return false
		}
	}
	return reflect.DeepEqual(values[0], values[1])
}
