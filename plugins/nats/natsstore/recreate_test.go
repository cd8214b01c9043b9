package natsstore

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
	"github.com/anarchon-go/anarchon/storekit"
)

// lossWarnings is a log destination that counts the warnings about a lost stream.
type lossWarnings struct{ atomic.Int32 }

func (w *lossWarnings) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "level=WARN") && strings.Contains(string(line), "may run a second time") {
		w.Add(1)
	}
	return len(line), nil
}

func TestServerRestartsWithoutData(t *testing.T) {
	for _, strategy := range strategies {
		t.Run(strategy, func(t *testing.T) {
			s := ownServer(t, "jetstream: enabled")
			o := map[string]any{"url": s.url, "strategy": strategy, "callTimeout": "10s"}
			var warnings lossWarnings
			b := New(storekit.Env{Logger: slog.New(slog.NewTextHandler(&warnings, nil))})
			if err := b.Configure(t.Context(), config(t, o)); err != nil {
				testerr.Fatal(t, err)
			}
			defer b.Close(context.Background())

			o["create"] = false
			reader := openAny(t, o)
			read := func() error {
				_, err := reader.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1})
				return err
			}
			before := mustClaimAny(t, b, dueClaim("j", "a"), store.VerdictWon)

			s.stop()
			s.deleteData(t)
			s.start(t, "jetstream: enabled")

			await.Within(t, "the reader's refusal to create the stream", 30*time.Second, func() bool {
				err := read()
				if err == nil {
					t.Fatal("a read with create=false succeeded without a stream")
				}
				return errors.Is(err, errCreateDisabled)
			})
			for name := range admin(t, s.url).StreamNames(t.Context()).Name() {
				t.Errorf("stream %s was created despite create=false", name)
			}

			if strategy == strategyLease { // an idle instance only polls control records
				await.Answer(t, b.(store.Controller).GetControl, store.GetControlRequest{Keys: []string{"k"}})
			}
			after := await.Answer(t, b.Claim, dueClaim("j", "a"))
			if after.Verdict != store.VerdictWon || after.Token <= before.Token {
				t.Errorf("claim after the restart = %+v; want a grant with a token above %d", after, before.Token)
			}
			if n := warnings.Load(); n != 1 {
				t.Errorf("%d warnings about the lost stream; want 1", n)
			}

			await.Success(t, "a read of the new stream", read)
			o["create"] = true
			requireUsable(t, "after the restart", b, o)
		})
	}
}

// TestUnrelatedServers checks that instances use one stream even if url names two servers that are
// in no cluster.
func TestUnrelatedServers(t *testing.T) {
	for _, strategy := range strategies {
		t.Run(strategy, func(t *testing.T) { testUnrelatedServers(t, strategy) })
	}
}

func testUnrelatedServers(t *testing.T, strategy string) {
	servers := []*natsServer{ownServer(t, "jetstream: enabled"), ownServer(t, "jetstream: enabled")}
	proxies := []*proxy{newProxy(t, servers[0].url), newProxy(t, servers[1].url)}
	o := map[string]any{"url": proxies[0].url() + "," + proxies[1].url(), "strategy": strategy, "callTimeout": "10s"}
	holders := func() (found []int) {
		for i, s := range servers {
			for range admin(t, s.url).StreamNames(t.Context()).Name() {
				found = append(found, i)
			}
		}
		return slices.Compact(found)
	}

	b := openAny(t, o)
	q := dueClaim("j", "a")
	mustClaimAny(t, b, q, store.VerdictWon)
	q.ID = store.NewClaimID()
	q.Instance = "b"
	holder := holders()[0]

	// While the server with the stream is unreachable, no second stream is created.
	proxies[holder].SetUnreachable(true)
	proxies[holder].Disconnect()
	await.Until(t, "the refusal to create the stream", func() bool {
		answer, err := b.Claim(t.Context(), q)
		if err == nil && answer.Verdict == store.VerdictWon {
			t.Fatal("the second server granted the same slot")
		}
		return err != nil && strings.Contains(err.Error(), "in no cluster")
	})

	proxies[holder].SetUnreachable(false)
	requireUsable(t, "after the server with the stream returned", b, o)
	if found := holders(); !slices.Equal(found, []int{holder}) {
		t.Fatalf("servers %v have a stream; want only server %d", found, holder)
	}

	// If both servers respond and neither has the stream, it is created on only one.
	js := admin(t, servers[holder].url)
	for name := range js.StreamNames(t.Context()).Name() {
		if err := js.DeleteStream(t.Context(), name); err != nil {
			testerr.Fatal(t, err)
		}
	}
	requireUsable(t, "after the loss of the stream", b, o)
	if found := holders(); len(found) != 1 {
		t.Errorf("servers %v have a stream; want one", found)
	}
}

// TestStartOnUnrelatedServers checks that new instances find the stream, whichever server they
// connect to first.
func TestStartOnUnrelatedServers(t *testing.T) {
	url := ownServer(t, "jetstream: enabled").url + "," + ownServer(t, "jetstream: enabled").url
	for _, strategy := range strategies {
		o := map[string]any{"url": url, "strategy": strategy, "namespace": strategy, "callTimeout": "10s"}
		b := openAny(t, o)
		for range 6 { // the client picks a server at random
			requireUsable(t, "with "+strategy, b, o)
		}
	}
}

// TestStreamLostWhileMonitored checks that a subscriber, which keeps the server from reporting "no
// responders", does not hide the loss of the streams.
func TestStreamLostWhileMonitored(t *testing.T) {
	for _, strategy := range strategies {
		t.Run(strategy, func(t *testing.T) {
			t.Parallel()
			s := ownServer(t, "jetstream: enabled")
			o := map[string]any{"url": s.url, "strategy": strategy, "callTimeout": "1s"}
			b := openAny(t, o)
			js := admin(t, s.url)
			if _, err := js.Conn().Subscribe("anarchon.>", func(*nats.Msg) {}); err != nil {
				t.Fatal(err)
			}

			for name := range js.StreamNames(t.Context()).Name() {
				if err := js.DeleteStream(t.Context(), name); err != nil {
					testerr.Fatal(t, err)
				}
			}
			requireUsable(t, "after the loss of the streams", b, o)
		})
	}
}

// TestStreamLostOnSlowLink checks that the streams are set up again although that takes longer than
// one call may.
func TestStreamLostOnSlowLink(t *testing.T) {
	t.Parallel()
	s := ownServer(t, "jetstream: enabled")
	slow := testproxy.Start(t, s.addr, func() (requests, responses testproxy.Filter) {
		delay := func(data []byte) ([]byte, bool) {
			time.Sleep(50 * time.Millisecond)
			return data, false
		}
		return delay, nil
	})
	o := map[string]any{"url": "nats://" + slow.Addr(), "callTimeout": "300ms"}
	b := openAny(t, o)

	js := admin(t, s.url)
	for _, name := range []string{"anarchon_default_history", "anarchon_default_claims"} {
		if err := js.DeleteStream(t.Context(), name); err != nil {
			testerr.Fatal(t, err)
		}
	}
	requireUsable(t, "after the loss of the streams", b, o)
}
