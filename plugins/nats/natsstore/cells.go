package natsstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/singleflight"

	records "github.com/anarchon-go/anarchon/storekit/record"
)

// cells keeps records in a stream, each as the last message of a subject of its own. A
// record's revision is the sequence of its message, and its time the message's.
type cells struct {
	*api
	patience  time.Duration // for one answer
	stream    string
	root      string      // of the subjects; ends in a dot
	direct    atomic.Bool // reading goes past the JetStream API: see Get
	apiOnly   atomic.Bool // it can't: the user may not, or a mirror answers, too
	forbidden error       // what a program that only looks may not do, and needs not

	maxMsgSize atomic.Int32 // the stream's max_msg_size as last read; not positive if it has none

	clock  singleflight.Group // has the request that is not sent yet
	asking sync.Mutex         // held while one is under way; guards the fields below

	recreate func(ctx context.Context, first bool) error // creates a missing stream; nil during set-up
	missing  bool                                        // the stream has not been seen since it was found missing
}

var (
	_ records.Cells     = (*cells)(nil)
	_ records.Confirmer = (*cells)(nil)
)

// Close ends the connection.
func (c *cells) Close() error { c.link.close(); return nil }

// again asks what changes nothing. What is asked while a leader is lost may never be
// answered, so it is asked again.
func again[T any](ctx context.Context, c *cells, ask func(context.Context) (T, error)) (T, error) {
	for {
		patience, cancel := context.WithTimeout(ctx, c.patience)
		answer, err := ask(patience)
		cancel()
		if ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) {
			return answer, asRead(err)
		}
	}
}

// Now returns the clock of the stream's leader, which its messages have their time by. All
// who ask while a request is under way share the next one.
func (c *cells) Now(ctx context.Context) (int64, error) {
	return again(ctx, c, func(ctx context.Context) (int64, error) {
		select {
		case r := <-c.clock.DoChan("", c.readClock):
			return r.Val.(int64), r.Err
		case <-ctx.Done():
			return 0, notApplied("read the clock: %w", context.Cause(ctx))
		}
	})
}

func (c *cells) readClock() (any, error) {
	c.asking.Lock()
	defer c.asking.Unlock()
	c.clock.Forget("") // who asks from now on may need a later time
	ctx, cancel := context.WithTimeout(context.Background(), c.patience)
	defer cancel()
	a, err := c.streamInfo(ctx, c.stream, nil)
	// Every operation reads the clock, so this is the one place that handles a missing stream.
	if hasCode(err, jetstream.JSErrCodeStreamNotFound) && c.recreate != nil {
		err = c.recreate(ctx, !c.missing)
		if c.missing = true; err == nil {
			a, err = c.streamInfo(ctx, c.stream, nil)
		}
	}
	if err == nil { // somebody may have changed the stream
		c.missing = false
		c.maxMsgSize.Store(a.Config.MaxMsgSize)
		c.direct.Store(!c.apiOnly.Load() && a.Config.AllowDirect && a.Config.Replicas <= 1)
	}
	return a.Ts.UnixMilli(), startError("read the clock", err)
}

// onMissingStream sets the function that creates the stream when it is found missing.
func (c *cells) onMissingStream(recreate func(ctx context.Context, first bool) error) {
	c.asking.Lock()
	defer c.asking.Unlock()
	c.recreate = recreate
}

// Set writes a record, or removes it.
func (c *cells) Set(ctx context.Context, r records.Record, rev uint64) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, c.patience)
	defer cancel()
	if len(r.Data) == 0 {
		// What comes later stays. After AnyRev that is 0, no bound.
		return 0, c.purge(ctx, c.stream, jetstream.StreamPurgeRequest{Subject: c.root + r.Key, Sequence: rev + 1})
	}
	m := conditional(c.root+r.Key, rev, c.stream, r.Data)
	if rev == records.AnyRev {
		m.header.Del(jetstream.ExpectedLastSubjSeqHeader)
	}
	p := parseAck(c.link.ask(ctx, m))
	if p.contested() {
		return 0, records.ErrChanged
	}
	return p.seq, p.failure()
}

// Unchanged tries to write after a message that no stream ever gets. The refusal names the
// last one, or says in another way that there is one to come: in a cluster a write has its
// time before it can be read.
func (c *cells) Unchanged(ctx context.Context, key string, rev uint64) error {
	if c.forbidden != nil { // then a reading must do
		found, err := c.Get(ctx, []string{key})
		if err == nil && (len(found) == 0 && rev != 0 || len(found) > 0 && found[0].Rev != rev) {
			err = records.ErrChanged
		}
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.patience)
	defer cancel()
	refusal, err := c.sound(ctx, c.stream, c.root+key)
	if err == nil && refusal != fmt.Sprintf("wrong last sequence: %d", rev) {
		err = records.ErrChanged
	}
	return err
}

// Keys lists the subjects that have a message.
func (c *cells) Keys(ctx context.Context, prefix string) ([]string, error) {
	keys, err := again(ctx, c, func(ctx context.Context) ([]string, error) { return c.subjects(ctx, c.stream, c.root+prefix+">") })
	for i, subject := range keys {
		keys[i] = strings.TrimPrefix(subject, c.root)
	}
	return keys, err
}
