package rabbitmqstore

import (
	"bytes"
	"encoding/binary"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// dropDelivery returns a filter for one connection's responses. It drops a delivery that contains
// marker, unless dropped is already set, and then sets dropped.
func dropDelivery(marker string, dropped *atomic.Bool) testproxy.Filter {
	const (
		headerSize    = 7 // type, channel and size of the payload
		bodyFrame     = 3
		deliverMethod = "\x00\x3c\x00\x3c"
	)
	var (
		unparsed []byte
		held     []byte // the frames of a delivery up to its body
	)
	return func(data []byte) (forward []byte, _ bool) {
		unparsed = append(unparsed, data...)
		for len(unparsed) >= headerSize {
			size := headerSize + int(binary.BigEndian.Uint32(unparsed[3:])) + 1
			if len(unparsed) < size {
				break
			}
			frame := unparsed[:size]
			unparsed = unparsed[size:]

			inDelivery := len(held) > 0 || bytes.HasPrefix(frame[headerSize:], []byte(deliverMethod))
			held = append(held, frame...)
			if inDelivery && frame[0] != bodyFrame {
				continue
			}

			drops := bytes.Contains(frame, []byte(marker)) && dropped.CompareAndSwap(false, true)
			if !drops {
				forward = append(forward, held...)
			}
			held = nil
		}
		return forward, false
	}
}

// A plugin refuses a slot whose winning claim the broker has left out of its deliveries.
func TestOmittedRecord(t *testing.T) {
	t.Parallel()
	for name, isRunning := range map[string]bool{"while running": true, "during the start": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url := brokerURL(t)
			o := fresh(t, url)
			var dropped atomic.Bool
			p := testproxy.Start(t, hostOf(url), func() (requests, responses testproxy.Filter) {
				return nil, dropDelivery(`"omitted"`, &dropped)
			})
			proxied := o.with("url", "amqp://"+p.Addr())

			winner := open(t, o)
			var b *rabbitBackend
			if isRunning {
				b = open(t, proxied)
			}
			mustClaim(t, winner, claimOf("omitted", 1), store.VerdictWon)
			if !isRunning {
				mustClaim(t, winner, claimOf("later", 1), store.VerdictWon)
				b = open(t, proxied)
			}
			await.Until(t, "the proxy to drop the claim", dropped.Load)

			if a := await.Answer(t, b.Claim, claimOf("omitted", 1)); a.Verdict != store.VerdictFinished {
				t.Errorf("Verdict = %v for a granted slot, want finished", a.Verdict)
			}
		})
	}
}

// The offsets that the broker takes in each segment do not count as skipped records, neither between
// two deliveries nor before the first.
func TestSegmentBoundaries(t *testing.T) {
	p := newSkipProxy(t)
	name := LogName(p.direct["namespace"].(string))
	useSmallSegments(t, name)

	running := open(t, p.direct)
	session := running.link.session
	old := record{Format: storeFormat, Writer: strings.Repeat("x", smallSegment), SentAt: time.Now().Add(-time.Hour).UnixMilli()}
	const fullSegments = 3
	for range fullSegments {
		publishConfirmed(t, name, old.encode())
	}
	mustClaim(t, running, claimOf("j", 1), store.VerdictWon)
	if err := session.life.Err(); err != nil {
		t.Errorf("the running plugin's session ended: %v", err)
	}

	// Start the interval at the claim, as the broker does if the log was idle before it.
	p.skipsTo = fromLast
	p.skips.Store(1)
	b := open(t, p.proxied)
	p.requireSkipped(t)
	if newest := b.link.session.newest; newest != 2*fullSegments+1 {
		t.Fatalf("the claim has offset %d, want %d: one offset for each record and each new segment", newest, 2*fullSegments+1)
	}
	if n := p.Accepted(); n != 1 {
		t.Errorf("the start took %d connections, want 1", n)
	}
}
