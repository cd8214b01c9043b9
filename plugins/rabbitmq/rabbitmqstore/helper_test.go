package rabbitmqstore

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

// Short names for the shared helpers that most tests call.
var (
	claimOf    = backendtest.ClaimOf
	mustClaim  = backendtest.MustClaim
	mustFinish = backendtest.MustFinish
)

// Environment variables. envURL selects a running broker for the tests that do not need a
// container. Without it, the tests start a container from envImage, which defaults to the newest
// image.
const (
	envURL   = "ANARCHON_TEST_RABBITMQ_URL"
	envImage = "ANARCHON_TEST_RABBITMQ_IMAGE"
)

func TestMain(m *testing.M) {
	flag.Parse()
	code := m.Run()
	if shared.c != nil {
		if err := shared.c.Remove(); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	}
	os.Exit(code)
}

// shared is the broker that all tests use. Tests that disrupt it do not run in parallel, and
// restore it afterwards.
var shared struct {
	once  sync.Once
	c     *containers.Container
	since time.Time // the broker has had a stream since this time
	err   error
}

// image returns the image of the shared broker.
var image = cmp.Or(os.Getenv(envImage), "rabbitmq-4.3")

func startShared() {
	ctx := context.Background()
	shared.c, shared.err = containers.Start(ctx, containers.Spec{Image: image, Port: 5672, Ready: "completed with"})
	if shared.err != nil {
		return
	}

	conn, err := amqp.Dial(urlOf(shared.c))
	if err != nil {
		shared.err = err
		return
	}
	defer conn.Close()

	ch, err := conn.Channel()
	if err == nil {
		_, err = ch.QueueDeclare("first", true, false, false, false, amqp.Table{"x-queue-type": "stream"})
	}
	shared.since = time.Now()
	shared.err = err
}

// broker is the shared broker's container, for tests that need more than its URL.
func broker(t testing.TB) *containers.Container {
	t.Helper()
	containertest.Need(t, image)
	shared.once.Do(startShared)
	if shared.err != nil {
		inconclusive.Fatalf(t, "the server did not start: %v", shared.err)
	}
	return shared.c
}

// killableBroker returns the shared broker once it is safe to kill. A broker that is killed just
// after creating its first stream loses its streams; see docs/stores/rabbitmq.md.
func killableBroker(t testing.TB) *containers.Container {
	t.Helper()
	c := broker(t)
	time.Sleep(time.Until(shared.since.Add(7 * time.Second)))
	return c
}

// brokerURL is the URL of the broker that tests share.
func brokerURL(t testing.TB) string {
	t.Helper()
	if url := os.Getenv(envURL); url != "" {
		return url
	}
	return urlOf(broker(t))
}

func urlOf(c *containers.Container) string { return "amqp://" + c.Addr() }

type options map[string]any

func (o options) with(name string, value any) options {
	c := maps.Clone(o)
	c[name] = value
	return c
}

// fresh returns options for a new namespace, whose log is deleted when the test ends.
func fresh(t testing.TB, url string) options {
	t.Helper()
	ns := "test-" + store.NewClaimID().String()[:12]
	t.Cleanup(func() {
		conn, err := amqp.Dial(url)
		if err != nil {
			return // the broker was the test's own
		}
		defer conn.Close()
		if ch, err := conn.Channel(); err == nil {
			_, _ = ch.QueueDelete(LogName(ns), false, false, false)
		}
	})
	return options{"url": url, "namespace": ns, "callTimeout": "10s"} // for a busy machine
}

// unique returns name with a random suffix.
func unique(name string) string { return name + "-" + store.NewClaimID().String()[:8] }

// driver returns a plain AMQP channel that bypasses the backend.
func driver(t testing.TB, url string) *amqp.Channel {
	t.Helper()
	conn, err := amqp.Dial(url)
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() { conn.Close() })

	ch, err := conn.Channel()
	if err != nil {
		testerr.Fatal(t, err)
	}
	return ch
}

// configure configures a backend as the SDK does.
func configure(t testing.TB, o options) (*rabbitBackend, *testlog.Buffer, error) {
	t.Helper()
	cfg := backendtest.Config(t, Info(), o)
	l := &testlog.Buffer{}
	b := New(storekit.Env{Logger: slog.New(slog.NewTextHandler(l, nil))}).(*rabbitBackend)

	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	return b, l, b.Configure(ctx, cfg)
}

func open(t testing.TB, o options) *rabbitBackend {
	t.Helper()
	b, _, err := configure(t, o)
	requireConfigured(t, err)
	t.Cleanup(func() { b.Close(context.Background()) })
	return b
}

// requireConfigured ends the test if err, the result of Configure, is not nil. A broker that does
// not respond in time makes the test inconclusive.
func requireConfigured(t testing.TB, err error) {
	t.Helper()
	if errors.Is(err, errNoAnswer) || errors.Is(err, errNoProgress) || errors.Is(err, errStartTimeout) {
		inconclusive.Fatalf(t, "%v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func finishOf(q store.ClaimRequest, o store.Outcome) store.FinishRequest {
	return store.FinishRequest{Job: q.Job, Slot: q.Slot, Outcome: o, ID: q.ID}
}

// wantError fails the test unless err matches class and contains all the words and none of the
// secrets.
func wantError(t testing.TB, err error, class error, words []string, secrets ...string) {
	t.Helper()
	if !errors.Is(err, class) {
		t.Errorf("the error is %v; want class %q", err, class)
		return
	}
	backendtest.WantWords(t, err.Error(), words, secrets...)
}
