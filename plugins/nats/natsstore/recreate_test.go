package natsstore

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/await"
	"github.com/anarchon-go/anarchon/internal/testerr"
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
			s := ownServer(t, &server.Options{JetStream: true})
			o := map[string]any{"url": s.ClientURL(), "strategy": strategy, "callTimeout": "10s"}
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

			port := s.Addr().(*net.TCPAddr).Port
			s.Shutdown()
			s.WaitForShutdown()
			s = ownServer(t, &server.Options{JetStream: true, Port: port})

			await.Within(t, "the reader's refusal to create the stream", 30*time.Second, func() bool {
				err := read()
				if err == nil {
					t.Fatal("a read with create=false succeeded without a stream")
				}
				return errors.Is(err, errCreateDisabled)
			})
			for name := range admin(t, s.ClientURL()).StreamNames(t.Context()).Name() {
				t.Errorf("stream %s was created despite create=false", name)
			}

			after := await.Answer(t, b.Claim, dueClaim("j", "a"))
			if after.Verdict != store.VerdictWon || after.Token <= before.Token {
				t.Errorf("claim after the restart = %+v; want a grant with a token above %d", after, before.Token)
			}
			if n := warnings.Load(); n != 1 {
				t.Errorf("%d warnings about the lost stream; want 1", n)
			}
			await.Success(t, "a read of the new stream", read)
		})
	}
}

func TestLeaseIsNotRecreatedOnUnrelatedServer(t *testing.T) {
	a, other := ownServer(t, &server.Options{JetStream: true}), ownServer(t, &server.Options{JetStream: true})
	b := openAny(t, map[string]any{"url": a.ClientURL() + "," + other.ClientURL(), "strategy": strategyLease, "callTimeout": "10s"})
	mustClaimAny(t, b, dueClaim("j", "a"), store.VerdictWon)
	if a.NumClients() == 0 {
		a, other = other, a
	}
	a.Shutdown()
	await.Within(t, "the refusal to create the stream", 30*time.Second, func() bool {
		answer, err := b.Claim(t.Context(), dueClaim("j", "b"))
		if err == nil && answer.Verdict == store.VerdictWon {
			t.Fatal("the second server granted a run of a job that is running")
		}
		return err != nil && strings.Contains(err.Error(), "in no cluster")
	})
	for name := range admin(t, other.ClientURL()).StreamNames(t.Context()).Name() {
		t.Errorf("stream %s was created on the second server", name)
	}
}
