package natsstore

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// openCells opens the record store of the lease strategy.
func openCells(t *testing.T, o map[string]any) *cells {
	t.Helper()
	set, err := readSettings(config(t, o))
	if err != nil {
		t.Fatal(err)
	}

	b := newClaims(testEnv(t))
	if err := b.connect(t.Context(), set); err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(b.link.close)

	c := &cells{api: b.api, callTimeout: set.callTimeout, stream: set.layout.lease, root: set.layout.root}
	if _, err := b.setUpLease(t.Context(), c, b.link.conn.ConnectedServerVersion()); err != nil {
		testerr.Fatal(t, err)
	}
	return c
}

// TestLargeReadDoesNotOverflowQueue checks that reading many records does not overflow the server's
// request queue, which would drop the requests of all clients.
func TestLargeReadDoesNotOverflowQueue(t *testing.T) {
	s := ownServer(t, fmt.Sprintf("jetstream: {request_queue_limit: %d}", maxInFlightReads+100))
	c := openCells(t, withLease(map[string]any{"url": s.url, "callTimeout": "1s"}))
	c.apiOnly.Store(true) // a direct read bypasses the queue
	c.direct.Store(false)

	keys := make([]string, 20*maxInFlightReads)
	for i := range keys {
		keys[i] = fmt.Sprint("run.default.a.", i)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if found, err := c.Get(ctx, keys); err != nil || len(found) != 0 {
		t.Errorf("Get = %d records, %v; want no records and no error", len(found), err)
	}
}
