package redisstore

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// proxy drops the responses to scripts. It forwards everything else, so a client
// that resends a script succeeds, also on a new connection.
type proxy struct {
	*testproxy.Proxy

	mu    sync.Mutex
	fault proxyFault
}

// proxyFault is what a proxy does with the replies to scripts.
type proxyFault int

const (
	noFault         proxyFault = iota
	dropReplies                // the connection stays open
	closeConnection            // in place of a reply
)

func newProxy(t testing.TB, server string) *proxy {
	t.Helper()
	p := &proxy{}
	p.Proxy = testproxy.Start(t, server, p.filters)
	return p
}

func (p *proxy) filters() (requests, responses testproxy.Filter) {
	var scriptSent atomic.Bool // on this connection, since the fault began
	requests = func(data []byte) ([]byte, bool) {
		isFaulty := p.currentFault() != noFault
		scriptSent.Store(isFaulty && (scriptSent.Load() || bytes.Contains(data, []byte("eval"))))
		return data, false
	}
	responses = func(data []byte) ([]byte, bool) {
		if !scriptSent.Load() {
			return data, false
		}
		disconnect := p.currentFault() == closeConnection
		return nil, disconnect
	}
	return requests, responses
}

func (p *proxy) currentFault() proxyFault {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.fault
}

func (p *proxy) setFault(fault proxyFault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fault = fault
}

// executions returns the number of scripts that the server has completed or rejected.
func executions(t testing.TB, url string) int {
	t.Helper()
	text, err := driver(t, url).Info(t.Context(), "commandstats").Result()
	if err != nil {
		testerr.Fatal(t, err)
	}

	total := 0
	for name, stats := range parseInfo(text) {
		if name != "cmdstat_eval" && name != "cmdstat_evalsha" {
			continue
		}

		_, rest, _ := strings.Cut(stats, "calls=")
		calls, _, _ := strings.Cut(rest, ",")
		n, err := strconv.Atoi(calls)
		if err != nil {
			t.Fatalf("unexpected INFO commandstats: %q", stats)
		}
		total += n
	}
	return total
}

// awaitExecutions waits until the server has run want scripts more than before, and then checks
// that no others follow.
func awaitExecutions(t testing.TB, url string, before, want int) {
	t.Helper()
	await.Until(t, fmt.Sprint("the server runs ", want, " scripts"), func() bool { return executions(t, url)-before >= want })
	time.Sleep(100 * time.Millisecond) // time for a resend; the driver backs off for 8 to 512 ms
	if got := executions(t, url) - before; got != want {
		t.Fatalf("the server ran %d scripts; want %d", got, want)
	}
}
