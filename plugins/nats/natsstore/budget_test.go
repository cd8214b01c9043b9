package natsstore

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/budget"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// TestThroughputBudget compares the claim rate through the plugin process with that of the bare
// client library, which publishes the same messages to the same stream with as many in flight. Each
// uses one connection.
func TestThroughputBudget(t *testing.T) {
	budget.Only(t)
	url := budgetServer(t)
	o := map[string]any{"url": url, "namespace": freshNamespace(), "callTimeout": "10s"}
	const callers, span = 256, 300 * time.Millisecond
	plugin, client := backendtest.OpenPlugin(t, "nats", o), newPublisher(t, open(t, o), url, callers)
	next := func(caller int) store.ClaimRequest {
		return claimOf(fmt.Sprint("reports/customer-", caller), noon+slots.Add(1))
	}
	rates := budget.Alternate(29,
		func() float64 { return budget.ClaimRate(t, plugin, callers, span, next) },
		func() float64 { return client.rate(t, span) })
	budget.RateRow(t, "nats", fmt.Sprintf("claims/s through the plugin, %d callers, relative to the client library publishing with as many acknowledgements in flight", callers),
		rates[0], rates[1], 0.7)
}

// budgetServer returns the url of a server that runs in another process than the test.
func budgetServer(t testing.TB) string {
	t.Helper()
	if *serverFlag == "embedded" {
		return "nats://" + startContainer(t, images[0]).Addr()
	}
	return shared.URL(t)
}

// slots gives every claim and publish of a run a slot of its own.
var slots atomic.Int64

// publisher publishes with the bare client library, as the library's documentation recommends.
type publisher struct {
	js      jetstream.JetStream
	backend *Backend // provides the subjects of the messages
	pending int
}

func newPublisher(t testing.TB, b *Backend, url string, pending int) *publisher {
	t.Helper()
	nc, err := nats.Connect(url)
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(nc.Close)
	js, err := jetstream.New(nc, jetstream.WithPublishAsyncMaxPending(pending))
	if err != nil {
		t.Fatal(err)
	}
	return &publisher{js, b, pending}
}

// rate returns the acknowledged messages per second.
func (p *publisher) rate(t testing.TB, span time.Duration) float64 {
	t.Helper()
	start, sent := time.Now(), 0
	var inFlight []jetstream.PubAckFuture
	awaitAcks := func(left int) {
		for ; len(inFlight) > left; inFlight = inFlight[1:] {
			select {
			case <-inFlight[0].Ok():
			case err := <-inFlight[0].Err():
				t.Fatal(err)
			}
		}
	}
	l := p.backend.settings.layout
	for ; time.Since(start) < span; sent++ {
		awaitAcks(p.pending - 1)
		q := claimOf(fmt.Sprint("reports/customer-", sent%p.pending), noon+slots.Add(1))
		r := conditionalPublish(l.slotSubject(eraOf(p.backend), q.Job, q.Slot), 0, l.claims, claimRecord(&q).encode())
		ack, err := p.js.PublishMsgAsync(&nats.Msg{Subject: r.subject, Header: r.header, Data: r.data})
		if err != nil {
			t.Fatal(err)
		}
		inFlight = append(inFlight, ack)
	}
	awaitAcks(0)
	return float64(sent) / time.Since(start).Seconds()
}
