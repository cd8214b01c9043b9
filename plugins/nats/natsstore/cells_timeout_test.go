package natsstore

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	records "github.com/anarchon-go/anarchon/storekit/record"
)

func TestWriteWaitsOnlyForResponsiveStandaloneServer(t *testing.T) {
	const callTimeout = time.Second

	for name, test := range map[string]struct {
		prepare func(*cells, *proxy)
		want    time.Duration
	}{
		"busy server":       {prepare: func(*cells, *proxy) {}, want: maxQueuedTimeouts * callTimeout},
		"silent connection": {prepare: func(_ *cells, p *proxy) { p.dropResponses.Store(true) }, want: callTimeout},
		"not standalone":    {prepare: func(c *cells, _ *proxy) { c.standalone.Store(false) }, want: callTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := ownServer(t, "jetstream: enabled")
			p := newProxy(t, s.url)
			c := openCells(t, withLease(map[string]any{"url": p.url(), "callTimeout": callTimeout.String()}))

			// A subscriber that never replies stands for the stream's queue.
			c.root = "queue."
			conn, _ := c.link.current()
			if _, err := conn.Subscribe("queue.>", func(*nats.Msg) {}); err != nil {
				t.Fatal(err)
			}
			test.prepare(c, p)

			start := time.Now()
			_, err := c.Set(t.Context(), records.Record{Key: "job.a", Data: []byte("{}")}, 1)
			took := time.Since(start)

			if !store.IsUnknown(err) {
				t.Errorf("Set = %v, want an unknown outcome", err)
			}
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("Set = %v, want a timeout", err)
			}
			if margin := 2 * callTimeout; took < test.want || took > test.want+margin {
				inconclusive.Errorf(t, "Set took %v, want %v and at most %v more", took, test.want, margin)
			}
		})
	}
}
