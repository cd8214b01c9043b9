package rabbitmqstore

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/budget"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// Compares claim throughput through the plugin process with the bare client library, which
// publishes messages of the same size to a similar stream with the same number of confirms in
// flight. Both use one connection.
func TestThroughputBudget(t *testing.T) {
	budget.Only(t)
	url := brokerURL(t)
	const callers, span = 1024, 300 * time.Millisecond
	plugin, client := backendtest.OpenPlugin(t, "rabbitmq", fresh(t, url)), newPublisher(t, url, callers)
	next := func(caller int) store.ClaimRequest {
		return claimOf(fmt.Sprint("reports/customer-", caller), slots.Add(1))
	}
	rates := budget.Alternate(29,
		func() float64 { return budget.ClaimRate(t, plugin, callers, span, next) },
		func() float64 { return client.rate(t, span) })
	budget.RateRow(t, "rabbitmq", fmt.Sprintf("claims/s through the plugin, %d callers, relative to the client library publishing to a stream with as many confirms in flight", callers),
		rates[0], rates[1], 0.7)
}

// slots gives every claim of a run a slot of its own.
var slots atomic.Int64

// publisher is the client library, used as its documentation shows.
type publisher struct {
	ch      *amqp.Channel
	queue   string
	pending int
}

func newPublisher(t testing.TB, url string, pending int) *publisher {
	t.Helper()
	ch, p := driver(t, url), &publisher{queue: fresh(t, url)["namespace"].(string), pending: pending}
	p.ch, p.queue = ch, LogName(p.queue)
	if _, err := ch.QueueDeclare(p.queue, true, false, false, false, logArgs(settings{slotTTL: 5 * time.Minute, retentionMargin: time.Minute}.retention())); err != nil {
		testerr.Fatal(t, err)
	}
	if err := ch.Confirm(false); err != nil {
		t.Fatal(err)
	}
	return p
}

// rate returns the number of messages confirmed per second.
func (p *publisher) rate(t testing.TB, span time.Duration) float64 {
	t.Helper()
	start, sent := time.Now(), 0
	var inFlight []*amqp.DeferredConfirmation
	land := func(left int) {
		for ; len(inFlight) > left; inFlight = inFlight[1:] {
			if !inFlight[0].Wait() {
				t.Fatal("the broker refused to confirm a message")
			}
		}
	}
	for ; time.Since(start) < span; sent++ {
		land(p.pending - 1)
		q := claimOf(fmt.Sprint("reports/customer-", sent%p.pending), int64(sent))
		r := record{Format: Format, Writer: "0123456789abcdef01234567", Seq: uint64(sent), SentAt: start.UnixMilli(), SlotTTL: 300_000, Entries: []entry{claimEntry(&q)}}
		c, err := p.ch.PublishWithDeferredConfirm("", p.queue, true, false, amqp.Publishing{DeliveryMode: amqp.Persistent, ContentType: "application/json", Body: r.encode()})
		if err != nil {
			t.Fatal(err)
		}
		inFlight = append(inFlight, c)
	}
	land(0)
	return float64(sent) / time.Since(start).Seconds()
}
