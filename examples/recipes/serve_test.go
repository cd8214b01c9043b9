package recipes

import (
	"context"
	"errors"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// TestRunServiceFinishesItsWork shuts down during a request and a run. The run ends with the grace period,
// after the request.
func TestRunServiceFinishesItsWork(t *testing.T) {
	s, err := core.New(coretest.NewStore(store.KindLease), core.Options{
		Grace:  time.Second,
		Timing: core.Timing{Jitter: core.Disabled},
	})
	must(t, err)

	running := make(chan struct{})
	must(t, s.Add(core.Job{Name: "index", Schedule: core.At(time.Now()), Handler: func(ctx context.Context, _ core.Run) error {
		close(running)
		<-ctx.Done()
		return nil
	}}))

	ctx, shutDown := context.WithCancel(t.Context())
	defer shutDown()
	address := make(chan string, 1)
	draining := make(chan struct{})
	server := &http.Server{
		Addr: "127.0.0.1:0",
		BaseContext: func(l net.Listener) context.Context {
			address <- l.Addr().String()
			return t.Context()
		},
		Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			shutDown()
			<-draining
		}),
	}
	server.RegisterOnShutdown(func() { close(draining) })

	served := make(chan error, 1)
	go func() { served <- runService(ctx, s, server) }()
	receive(t, running, "the run")

	client := http.Client{Timeout: time.Minute}
	response, err := client.Get("http://" + receive(t, address, "the listener"))
	must(t, err)
	must(t, response.Body.Close())
	must(t, receive(t, served, "runService"))

	history, err := s.History(t.Context(), "index", 1)
	must(t, err)
	if len(history) != 1 || history[0].Status != store.StatusSuccess {
		t.Errorf("history after runService has returned = %+v, want one success", history)
	}
}

func TestRunServiceStopsIfThePortIsTaken(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer taken.Close()

	s, err := core.New(coretest.NewStore(store.KindLease), core.Options{})
	must(t, err)

	served := make(chan error, 1)
	go func() { served <- runService(t.Context(), s, &http.Server{Addr: taken.Addr().String()}) }()

	err = receive(t, served, "runService")
	if _, ok := errors.AsType[*net.OpError](err); !ok {
		t.Errorf("runService returned %v, want the listener's error", err)
	}
}

func receive[T any](t *testing.T, c <-chan T, what string) (value T) {
	t.Helper()
	select {
	case value = <-c:
	case <-time.After(time.Minute):
		t.Fatalf("waited a minute for %s", what)
	}
	return value
}
