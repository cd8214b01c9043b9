package rabbitmqstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
)

// Arguments of a consumer, as the driver encodes them. They have the same length, so that a proxy can
// exchange them without decoding the frame.
const (
	offsetArgument = "x-stream-offsetS\x00\x00\x00\x04"
	fromInterval   = offsetArgument + "900s" // the retention of a skipProxy's log
	fromLast       = offsetArgument + "last"
	fromNext       = offsetArgument + "next"
)

// skipProxy attaches consumers at the end of a new namespace's log, as the broker does while it opens
// a segment. Set the fields without atomic types before the first connection.
type skipProxy struct {
	*testproxy.Proxy
	direct  options // connect to the broker
	proxied options // connect to the proxy

	skips         atomic.Int32  // how many more consumers of an interval start at the end
	skipsTo       string        // replaces the interval; fromNext unless a test changes it
	hidesNewest   bool          // inspectLog's consumer starts at the end too, so it sees nothing
	delay         time.Duration // added to each round trip
	beforeConsume func()        // called before a request for a consumer is forwarded; may be nil
}

func newSkipProxy(t *testing.T) *skipProxy {
	t.Helper()
	url := brokerURL(t)
	p := &skipProxy{direct: fresh(t, url).with("historyTtl", "900s"), skipsTo: fromNext}
	p.Proxy = testproxy.Start(t, hostOf(url), func() (requests, responses testproxy.Filter) { return p.filterRequest, nil })
	p.proxied = p.direct.with("url", "amqp://"+p.Addr())
	return p
}

func (p *skipProxy) filterRequest(data []byte) ([]byte, bool) {
	time.Sleep(p.delay)
	if p.beforeConsume != nil && bytes.Contains(data, []byte("x-stream-offset")) {
		p.beforeConsume()
	}

	if p.hidesNewest {
		data = bytes.ReplaceAll(data, []byte(fromLast), []byte(fromNext))
	}
	if p.skips.Load() > 0 && bytes.Contains(data, []byte(fromInterval)) {
		p.skips.Add(-1)
		data = bytes.ReplaceAll(data, []byte(fromInterval), []byte(p.skipsTo))
	}
	return data, false
}

// requireSkipped ends the test unless all skips have happened.
func (p *skipProxy) requireSkipped(t *testing.T) {
	t.Helper()
	if left := p.skips.Load(); left != 0 {
		t.Fatalf("%d skips are left, want 0: the plugin did not request the interval that the proxy replaces", left)
	}
}

// A plugin that the broker attaches at the end of the log still refuses a slot that was granted
// before, whatever the newest message is.
func TestSkippedStart(t *testing.T) {
	t.Parallel()
	now := record{Format: storeFormat, Writer: "another", SentAt: time.Now().UnixMilli()}
	old := record{Format: storeFormat, Writer: "another", SentAt: time.Now().Add(-48 * time.Hour).UnixMilli()}
	newestMessages := map[string][]byte{
		"recent record":          now.encode(),
		"record of a slow clock": old.encode(),
		"foreign message":        []byte("hello"),
	}

	for name, body := range newestMessages {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newSkipProxy(t)
			winner := open(t, p.direct)
			mustClaim(t, winner, claimOf("j", 1), store.VerdictWon)
			publishConfirmed(t, winner.link.name, body)

			p.skips.Store(1)
			b := open(t, p.proxied)
			p.requireSkipped(t)
			mustClaim(t, b, claimOf("j", 1), store.VerdictFinished)
		})
	}
}

// publishConfirmed appends a message to a log, and waits until the broker has stored the message.
func publishConfirmed(t *testing.T, log string, body []byte) {
	t.Helper()
	ch := driver(t, brokerURL(t))
	if err := ch.Confirm(false); err != nil {
		testerr.Fatal(t, err)
	}

	confirmation, err := ch.PublishWithDeferredConfirm("", log, false, false, amqp.Publishing{Body: body})
	if err != nil {
		testerr.Fatal(t, err)
	}
	if !confirmation.Wait() {
		t.Fatal("the broker did not confirm the message")
	}
}

// A plugin whose inspection saw no message cannot detect a skip, and must still read earlier claims.
func TestSkippedInspection(t *testing.T) {
	t.Parallel()
	p := newSkipProxy(t)
	mustClaim(t, open(t, p.direct), claimOf("j", 1), store.VerdictWon)

	p.hidesNewest = true
	p.skips.Store(1)
	b := open(t, p.proxied)
	if newest := b.link.session.newest; newest >= 0 {
		t.Fatalf("the inspection saw offset %d, want no message", newest)
	}
	mustClaim(t, b, claimOf("j", 1), store.VerdictFinished)
}

// A plugin that has just created the log reads the claims that others wrote before it started
// consuming.
func TestSkippedNewLog(t *testing.T) {
	t.Parallel()
	created := make(chan struct{})
	granted, grant := context.WithCancel(t.Context())
	p := newSkipProxy(t)
	p.skips.Store(1)
	p.beforeConsume = sync.OnceFunc(func() {
		close(created)
		<-granted.Done()
	})

	var creator *rabbitBackend
	configured := make(chan error, 1)
	go func() {
		var err error
		creator, _, err = configure(t, p.proxied)
		configured <- err
	}()
	select {
	case <-created:
	case err := <-configured:
		requireConfigured(t, err)
		t.Fatal("the proxy saw no request for a consumer")
	}

	mustClaim(t, open(t, p.direct), claimOf("j", 1), store.VerdictWon)
	grant()

	requireConfigured(t, <-configured)
	defer creator.Close(context.Background())
	mustClaim(t, creator, claimOf("j", 1), store.VerdictFinished)
}

// A running plugin detects a skip when it reads a log that was replaced. That includes a plugin that
// was read-only until its first claim.
func TestSkippedReplacedLog(t *testing.T) {
	t.Parallel()
	for _, create := range []bool{true, false} {
		t.Run(fmt.Sprint("create=", create), func(t *testing.T) {
			t.Parallel()
			p := newSkipProxy(t)
			open(t, p.direct).link.close() // creates the log
			b := open(t, p.proxied.with("create", create))
			mustClaim(t, b, claimOf("j", 1), store.VerdictWon)

			p.SetUnreachable(true)
			if _, err := driver(t, brokerURL(t)).QueueDelete(b.link.name, false, false, false); err != nil {
				testerr.Fatal(t, err)
			}

			// Make the new log longer than the old one, so that resuming ends with errLogReplaced.
			winner := open(t, p.direct)
			for slot := range int64(10) {
				mustClaim(t, winner, claimOf("j", 100+slot), store.VerdictWon)
			}

			p.skips.Store(1)
			p.SetUnreachable(false)
			a := await.Answer(t, b.Claim, claimOf("j", 100))
			p.requireSkipped(t)
			if a.Verdict != store.VerdictFinished {
				t.Errorf("Verdict = %v for a slot of the new log, want finished", a.Verdict)
			}
		})
	}
}

// The broker always skips an idle log once. That start succeeds without a warning, even if the broker
// is so distant that the first attempt takes longer than setUpTimeout.
func TestSkippedDistantLog(t *testing.T) {
	t.Parallel()
	p := newSkipProxy(t)
	mustClaim(t, open(t, p.direct), claimOf("j", 1), store.VerdictWon)

	p.delay = 150 * time.Millisecond
	p.skips.Store(1)
	b, log, err := configure(t, p.proxied.with("callTimeout", "2s")) // the default
	requireConfigured(t, err)
	defer b.Close(context.Background())
	p.requireSkipped(t)

	if strings.Contains(log.String(), "level=WARN") {
		t.Errorf("the start logged a warning, want none:\n%s", log)
	}
	mustClaim(t, b, claimOf("j", 1), store.VerdictFinished)
}

// A node whose clock is ahead starts every interval too late: near the end of the log, or beyond it.
// The plugin starts anyway, and refuses a slot that was granted before.
func TestSkippedEveryTime(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]string{"by about the retention": fromLast, "by more": fromNext} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newSkipProxy(t)
			winner := open(t, p.direct)
			mustClaim(t, winner, claimOf("j", 1), store.VerdictWon)
			mustClaim(t, winner, claimOf("j", 2), store.VerdictWon)

			p.skipsTo = start
			p.skips.Store(1000)
			mustClaim(t, open(t, p.proxied), claimOf("j", 1), store.VerdictFinished)
		})
	}
}

// smallSegment is a segment size in bytes. RabbitMQ 4.3 crashes a reader of much smaller segments.
const smallSegment = 10000

// useSmallSegments sets a policy for a log of the shared broker.
func useSmallSegments(t *testing.T, log string) {
	t.Helper()
	c := broker(t)
	policy := fmt.Sprintf(`{"stream-max-segment-size-bytes":%d}`, smallSegment)
	ctl(t, c, "set_policy", log, "^"+regexp.QuoteMeta(log)+"$", policy, "--apply-to", "streams")
}

// Plugins that start while a real broker keeps opening segments refuse the slots that were granted
// before.
func TestStartsBesideNewSegments(t *testing.T) {
	tier.Nightly(t, "starts plugins for half a minute")
	c := broker(t)
	o := fresh(t, urlOf(c))
	name := LogName(o["namespace"].(string))
	useSmallSegments(t, name)

	ch := driver(t, urlOf(c))
	started := 0
	for deadline := time.Now().Add(30 * time.Second); time.Now().Before(deadline); {
		// Each plugin claims its own slot, because another plugin's claim would hide a skip.
		for slot, b := range startBesideWriter(t, o) {
			if a := await.Answer(t, b.Claim, claimOf("granted", slot)); a.Verdict != store.VerdictFinished {
				t.Fatalf("Verdict = %v for a granted slot after %d starts, want finished", a.Verdict, started)
			}
			b.link.close()
			started++
		}

		// Replace the log, because starts become slower with every segment.
		if _, err := ch.QueueDelete(name, false, false, false); err != nil {
			testerr.Fatal(t, err)
		}
	}

	t.Logf("%d plugins started", started)
	if started == 0 {
		t.Error("no plugin started, want at least one")
	}
}

// startBesideWriter lets a writer win some slots of the job "granted", and starts a plugin for each
// slot while the writer fills segments. It returns the plugins that started, by slot.
func startBesideWriter(t *testing.T, o options) map[int64]*rabbitBackend {
	const slots = 8
	writer := open(t, o)
	defer writer.link.close()
	for slot := range int64(slots) {
		await.Answer(t, writer.Claim, claimOf("granted", slot))
	}

	ctx, cancel := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	defer writing.Wait()
	defer cancel()
	writing.Go(func() {
		for slot := int64(0); ctx.Err() == nil; slot++ {
			q := claimOf("filler", slot)
			q.Schedule = strings.Repeat("x", smallSegment/3)
			_, _ = writer.Claim(ctx, q) // the result does not matter
		}
	})

	var mu sync.Mutex
	var starting sync.WaitGroup
	started := map[int64]*rabbitBackend{}
	for slot := range int64(slots) {
		starting.Go(func() {
			b, _, err := configure(t, o)
			switch {
			case errors.Is(err, store.ErrUnavailable):
				t.Log(err) // with such small segments, the broker sometimes disconnects a reader
			case err != nil:
				testerr.Error(t, err)
			default:
				t.Cleanup(b.link.close)
				mu.Lock()
				defer mu.Unlock()
				started[slot] = b
			}
		})
	}
	starting.Wait()
	return started
}
