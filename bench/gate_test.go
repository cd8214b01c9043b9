package bench

import (
	"bytes"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

const (
	// gateQuiet is how long no request must arrive before a gate opens.
	gateQuiet = 10 * time.Millisecond
	// gateMaxHold limits how long a steady stream of requests keeps a gate closed.
	gateMaxHold = 200 * time.Millisecond
)

// A gate counts the round trips that a client waits for in sequence. It holds the requests of all
// connections until no more arrive, and then releases them together as one round trip.
//
// For example, 100 reads take 100 round trips in sequence, and 25 over four connections. The count
// times a network's latency is the time that the client would wait. Unlike a measured time, the count
// includes neither CPU time nor sleeps, so a busy machine only splits some round trips in two.
type gate struct {
	mu          sync.Mutex
	roundTrips  int
	lastRequest time.Time
	released    chan struct{} // closed when the held requests may pass; nil if none is held
}

// hold adds a request to the current round trip. The channel is closed when the request may pass.
func (g *gate) hold() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()

	g.lastRequest = time.Now()
	if g.released == nil {
		g.released = make(chan struct{})
		g.roundTrips++
		go g.releaseWhenQuiet()
	}
	return g.released
}

func (g *gate) releaseWhenQuiet() {
	for start := time.Now(); g.quietFor() < gateQuiet && time.Since(start) < gateMaxHold; {
		time.Sleep(gateQuiet - g.quietFor())
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	close(g.released)
	g.released = nil
}

// quietFor returns the time since the last request.
func (g *gate) quietFor() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return time.Since(g.lastRequest)
}

// count returns the round trips so far.
func (g *gate) count() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.roundTrips
}

// copy forwards one connection's requests until the client disconnects. It keeps reading while
// requests are held, so that a pipeline is one round trip.
func (g *gate) copy(server io.Writer, client io.Reader) {
	type request struct {
		data     []byte
		released <-chan struct{}
	}

	held := make(chan request, 10_000)
	go func() {
		defer close(held)
		io.Copy(observer(func(data []byte) { held <- request{bytes.Clone(data), g.hold()} }), client)
	}()

	for r := range held {
		<-r.released
		server.Write(r.data) // after an error, the meter disconnects the client
	}
}

func TestGateCountsConcurrentRequestsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g gate
		var callers sync.WaitGroup
		for i := range 4 {
			callers.Go(func() {
				for range 25 {
					time.Sleep(time.Duration(i) * gateQuiet / 2) // the last caller is later than gateQuiet
					<-g.hold()
				}
			})
		}
		callers.Wait()

		if got := g.count(); got != 25 {
			t.Errorf("4 callers with 25 requests each took %d round trips, want 25", got)
		}
	})
}
