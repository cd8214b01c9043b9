package recordcontract

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Some backends implement Set as a read, a comparison and then a conditional write. If the server
// ignores the write's condition, the comparison hides that bug unless the record changes between the
// read and the write. The tests in this file stall a Set in order to change the record at that moment.

// stallPoints is the number of points in the round trip of a Set at which a test stalls it.
const stallPoints = 10

// testStalledDeletes replaces a record while its delete is stalled. It checks the record and not the
// result of the delete, because a NATS cluster can acknowledge both calls and keep the new record.
func (t cellsTester) testStalledDeletes() {
	for point := range stallPoints {
		name := fmt.Sprint("k", point)
		deletion := Record{Key: t.key(name)}
		replaced := false
		c, _ := t.stallSet(name, deletion, point, func(rev uint64) {
			replaced = t.setIfUnchanged(t.record(name, 2), rev)
		})

		if replaced && len(t.cell(deletion.Key).Data) == 0 {
			t.fail(c.after("a concurrent Set replaced that revision"), "ErrChanged, and the new record remains",
				"the new record was deleted, as on a server that ignores If-Match on a delete")
		}
	}
}

// testStalledWrites replaces and then deletes a record while a write of it is stalled.
func (t cellsTester) testStalledWrites() {
	for point := range stallPoints {
		name := fmt.Sprint("k", point)
		replaced := false
		c, written := t.stallSet(name, t.record(name, 3), point, func(rev uint64) {
			replaced = t.setIfUnchanged(t.record(name, 2), rev)
			if replaced {
				t.set(Record{Key: t.key(name)}, AnyRev)
			}
		})

		if replaced && written {
			t.fail(c.after("concurrent Sets replaced that revision and deleted the record"), "ErrChanged",
				"no error, as on a server that ignores If-Match on a missing key")
		}
	}
}

// setIfUnchanged reports whether Set returns nil instead of ErrChanged.
func (t cellsTester) setIfUnchanged(r Record, rev uint64) bool {
	_, err := t.trySet(r, rev)
	if !errors.Is(err, ErrChanged) {
		t.must(setCall(r, rev), err)
	}
	return err == nil
}

// stallSet creates the record name, and calls Set for r with the revision of that record. From the
// given point on, the Set stalls at any use of its context until interfere has returned. stallSet
// reports whether the Set succeeded.
func (t cellsTester) stallSet(name string, r Record, point int, interfere func(rev uint64)) (c call, succeeded bool) {
	start := time.Now()
	rev := t.set(t.record(name, 1), 0)
	setTime := min(time.Since(start), time.Second)

	// Most points are early, because the read comes first and load can inflate setTime.
	delay := setTime * time.Duration((point+1)*(point+1)) / (stallPoints * stallPoints)

	// The stall has a limit, because the stalled call may hold a lock that interfere needs.
	stall, resume := context.WithTimeout(t.ctx, 10*setTime+100*time.Millisecond)
	defer resume()

	c = setCall(r, rev)
	started := make(chan struct{})
	t.parallel(func() {
		err := t.invoke(c, func(ctx context.Context) error {
			close(started)
			stalling := stallingContext{Context: ctx, from: time.Now().Add(delay), resume: stall.Done()}
			_, err := t.cells.Set(stalling, r, rev)
			return err
		})
		if !errors.Is(err, ErrChanged) {
			t.must(c, err)
		}
		succeeded = err == nil
	}, func() {
		defer resume()
		<-started
		time.Sleep(delay)
		interfere(rev)
	})
	return c, succeeded
}

// stallingContext blocks its callers from the time from until resume is closed. Value blocks too,
// because a derived context forwards that method, and net/http calls it for every request.
type stallingContext struct {
	context.Context
	from   time.Time
	resume <-chan struct{}
}

func (c stallingContext) wait() {
	if time.Now().After(c.from) {
		<-c.resume
	}
}

func (c stallingContext) Done() <-chan struct{} {
	c.wait()
	return c.Context.Done()
}

func (c stallingContext) Err() error {
	c.wait()
	return c.Context.Err()
}

func (c stallingContext) Value(key any) any {
	c.wait()
	return c.Context.Value(key)
}
