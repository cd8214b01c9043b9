package storekit

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/internal/batch"
)

// blockedReads is a backend whose reads of at least MaxCallSize names wait until proceed is closed.
type blockedReads struct {
	Unimplemented
	proceed chan struct{}
	waiting atomic.Int32
}

func (b *blockedReads) Info() Info                              { return Info{Name: "blocked", Version: "1"} }
func (b *blockedReads) Configure(context.Context, Config) error { return nil }

func (b *blockedReads) read(names []string) {
	if len(names) >= batch.MaxCallSize {
		b.waiting.Add(1)
		<-b.proceed
	}
}

func (b *blockedReads) Jobs(_ context.Context, q store.JobsRequest) (store.JobsAnswer, error) {
	b.read(q.Jobs)
	return store.JobsAnswer{Now: 1}, nil
}

func (b *blockedReads) GetControl(_ context.Context, q store.GetControlRequest) (store.GetControlAnswer, error) {
	b.read(q.Keys)
	return store.GetControlAnswer{Now: 1}, nil
}

func (b *blockedReads) PutControl(context.Context, store.PutControlRequest) (store.PutControlAnswer, error) {
	return store.PutControlAnswer{}, store.ErrUnsupported
}

func TestBulkReadsQueueInTheHost(t *testing.T) {
	names := make([]string, 1000)
	for i := range names {
		names[i] = fmt.Sprint("job", i)
	}

	for kind, read := range map[string]func(context.Context, *Client, []string) error{
		"jobs": func(ctx context.Context, c *Client, names []string) error {
			_, err := c.Jobs(ctx, store.JobsRequest{Jobs: names})
			return err
		},
		"control records": func(ctx context.Context, c *Client, names []string) error {
			_, err := c.GetControl(ctx, store.GetControlRequest{Keys: names})
			return err
		},
	} {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &blockedReads{proceed: make(chan struct{})}
				c := open(t, inProcessPlugin(t, func(Env) Backend { return b }, nil))
				var reads sync.WaitGroup
				defer reads.Wait()
				defer close(b.proceed)

				start := func(names []string, wantWaiting int32) {
					t.Helper()
					for range 10 {
						reads.Go(func() {
							if err := read(t.Context(), c, names); err != nil {
								t.Errorf("read of %d names: %v", len(names), err)
							}
						})
					}
					synctest.Wait()
					if got := b.waiting.Load(); got != wantWaiting {
						t.Errorf("after 10 reads of %d names, the backend has %d calls; want %d", len(names), got, wantWaiting)
					}
				}

				start(names, batch.CallsPerVerb)
				start(names[:batch.MaxCallSize], batch.CallsPerVerb+10) // the size of a batch of claims is not limited

				ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
				defer cancel()
				if err := read(ctx, c, names); !errors.Is(err, store.ErrNotApplied) || !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("a read that timed out in the queue returned %v; want ErrNotApplied and DeadlineExceeded", err)
				}
			})
		})
	}
}
