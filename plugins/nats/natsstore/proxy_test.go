package natsstore

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// proxy drops or delays the traffic between a client and a server.
type proxy struct {
	*testproxy.Proxy
	dropResponses atomic.Bool // drop what the server sends
	dropRequests  atomic.Bool // drop what the client sends
	stalled       atomic.Pointer[<-chan struct{}]
}

// newProxy starts a proxy for the server at url.
func newProxy(t testing.TB, url string) *proxy {
	t.Helper()
	p := &proxy{}
	p.Proxy = testproxy.Start(t, strings.TrimPrefix(url, "nats://"), func() (requests, responses testproxy.Filter) {
		return p.filterRequest, p.filterResponse
	})
	return p
}

func (p *proxy) url() string { return "nats://" + p.Addr() }

// stall stops reading from clients until the channel is closed.
func (p *proxy) stall(until <-chan struct{}) { p.stalled.Store(&until) }

func (p *proxy) filterRequest(data []byte) ([]byte, bool) {
	if until := p.stalled.Load(); until != nil {
		<-*until
	}
	if p.dropRequests.Load() {
		return nil, false
	}
	return data, false
}

func (p *proxy) filterResponse(data []byte) ([]byte, bool) {
	if p.dropResponses.Load() {
		return nil, false
	}
	return data, false
}
