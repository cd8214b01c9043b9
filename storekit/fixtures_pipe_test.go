package storekit

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"github.com/anarchon-go/anarchon/storekit/internal/pluginlog"
	"github.com/anarchon-go/anarchon/storekit/internal/process"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
)

// overPipe returns a client that is connected over real gRPC to a server in this process, for
// testing arbitrary responses. There is no process to restart.
func overPipe(t testing.TB, service pb.StoreServiceServer) *Client {
	t.Helper()
	listener := bufconn.Listen(1 << 20)
	server := grpc.NewServer(serverOptions()...)
	pb.RegisterStoreServiceServer(server, service)
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()

	conn, err := grpc.NewClient("passthrough:inprocess", append(dialOptions(),
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		conn.Close()
		server.Stop()
		if err := <-served; err != nil && !errors.Is(err, grpc.ErrServerStopped) {
			t.Error(err)
		}
	})

	c := newClient(launcher{name: "inprocess", spec: Plugin{Logger: testLogger(t), CallTimeout: waitTimeout}})
	log := pluginlog.NewOutput(c.log)
	c.gen = &generation{proc: process.New("/nowhere", "nothing", nil, log), log: log, conn: conn, readyAt: time.Now()}
	c.state = StateReady
	return c
}

// serving returns a client of a configured backend in this process.
func serving(t testing.TB, backend Backend) *Client {
	t.Helper()
	s := newServer(backend, slog.New(slog.DiscardHandler))
	if resp, err := s.Configure(t.Context(), nil); err != nil || resp.Error != nil {
		t.Fatalf("Configure: %v, %v", resp, err)
	}
	return overPipe(t, s)
}
