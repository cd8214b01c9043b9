package natsstore

import (
	"context"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

// Short names for the shared helpers that most tests call.
var (
	claimOf    = backendtest.ClaimOf
	mustClaim  = backendtest.MustClaim
	mustFinish = backendtest.MustFinish
	history    = backendtest.History
	testEnv    = backendtest.Env
)

const noon = backendtest.Noon

var serverFlag = flag.String("server", "pinned", "the server that tests share: pinned, an image such as nats-2.10, or a URL")

// shared is the server that most tests share, each with a namespace of its own.
var shared = backendtest.Server{Start: func(t testing.TB) (string, func() error, error) {
	switch {
	case *serverFlag == "pinned":
		dir, err := os.MkdirTemp("", "natsstore")
		if err != nil {
			return "", nil, err
		}
		s := newServer(t, dir)
		s.start(t, "jetstream: enabled")
		stop := func() error {
			s.stop()
			return os.RemoveAll(dir)
		}
		return s.url, stop, nil
	case strings.Contains(*serverFlag, "://"):
		return *serverFlag, nil, nil
	}

	c, err := containers.Start(context.Background(), natsContainer(*serverFlag))
	if err != nil {
		return "", nil, err
	}
	return "nats://" + c.Addr(), c.Remove, nil
}}

func natsContainer(image string, args ...string) containers.Spec {
	return containers.Spec{Image: image, Command: append([]string{"-js", "-sd", "/data"}, args...), Port: 4222, Ready: "Server is ready"}
}

// startContainer starts a server that is removed with the test.
func startContainer(t testing.TB, image string, args ...string) *containers.Container {
	t.Helper()
	return containertest.Start(t, natsContainer(image, args...))
}

var namespaces atomic.Int64

// freshNamespace returns a namespace that is unique even on a server that outlives the test run.
func freshNamespace() string {
	return fmt.Sprintf("t%d-%d", time.Now().UnixNano(), namespaces.Add(1))
}

// options returns the options for a fresh namespace on the shared server.
func options(t testing.TB) map[string]any {
	t.Helper()
	return map[string]any{"url": shared.URL(t), "namespace": freshNamespace(), "callTimeout": "10s"}
}

func config(t testing.TB, options map[string]any) storekit.Config {
	t.Helper()
	return backendtest.Config(t, Info(), options)
}

// open opens a backend that is closed with the test.
func open(t testing.TB, o map[string]any) *claimOnlyBackend {
	t.Helper()
	b, err := tryOpen(t, o)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func tryOpen(t testing.TB, o map[string]any) (*claimOnlyBackend, error) {
	t.Helper()
	b := newClaims(testEnv(t))
	if err := b.Configure(t.Context(), config(t, o)); err != nil {
		return nil, err
	}
	t.Cleanup(func() { b.Close(context.Background()) })
	return b, nil
}

// admin returns a separate JetStream client for inspecting and modifying streams.
func admin(t testing.TB, url string, options ...nats.Option) jetstream.JetStream {
	t.Helper()
	nc, err := nats.Connect(url, options...)
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(nc.Close)

	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	return js
}

// editStream changes a stream's configuration without involving the backend.
func editStream(t testing.TB, js jetstream.JetStream, stream string, change func(*jetstream.StreamConfig)) {
	t.Helper()
	s, err := js.Stream(t.Context(), stream)
	if err != nil {
		testerr.Fatal(t, err)
	}

	cfg := s.CachedInfo().Config
	change(&cfg)

	// The leader of a new cluster can have all its peers, and still count one as offline.
	await.Until(t, "the server accepts or rejects the change", func() bool {
		_, err = js.UpdateStream(t.Context(), cfg)
		return !isTransient(err)
	})
	if err != nil {
		testerr.Fatal(t, err)
	}
}

func eraOf(b *claimOnlyBackend) era { return b.streamCache.current.Load().era }

func finishOf(q store.ClaimRequest, token store.Token, o store.Outcome) store.FinishRequest {
	return store.FinishRequest{Job: q.Job, Slot: q.Slot, Token: token, Outcome: o, ID: q.ID}
}
