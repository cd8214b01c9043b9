package rabbitmqstore

import (
	"sync/atomic"
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// proxy drops what the broker sends, on request.
type proxy struct {
	*testproxy.Proxy
	swallows atomic.Bool  // drop what the broker sends
	alive    atomic.Bool  // but forward heartbeat frames
	received atomic.Int64 // bytes that the broker sent
	lost     atomic.Int64 // reads that were dropped
}

const heartbeatFrame = "\x08\x00\x00\x00\x00\x00\x00\xce"

func newProxy(t *testing.T, broker string) *proxy {
	t.Helper()
	p := &proxy{}
	p.Proxy = testproxy.Start(t, broker, func() (requests, responses testproxy.Filter) { return nil, p.filterResponse })
	return p
}

func (p *proxy) filterResponse(data []byte) ([]byte, bool) {
	p.received.Add(int64(len(data)))
	isSparedHeartbeat := p.alive.Load() && string(data) == heartbeatFrame
	if p.swallows.Load() && !isSparedHeartbeat {
		p.lost.Add(1)
		return nil, false
	}
	return data, false
}
