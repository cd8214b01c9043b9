package mysqlstore

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/storekit"
)

// TestSilentServer: a server that is gone without a word does not keep the next one of the url
// from being asked, however short the calls are.
func TestSilentServer(t *testing.T) {
	listen := func() net.Listener {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		return l
	}
	silent, next := listen(), listen()
	asked := make(chan bool)
	go func() {
		if conn, err := next.Accept(); err == nil {
			conn.Close()
			close(asked)
		}
	}()
	cfg, err := storekit.ReadConfig(Info().Options, map[string]any{"url": fmt.Sprintf("mysql://app@%s,%s/jobs", silent.Addr(), next.Addr())})
	if err != nil {
		t.Fatal(err)
	}
	c := newConnector(cfg, slog.New(slog.DiscardHandler))
	defer c.stop()
	for range 100 {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		if _, err := c.Connect(ctx); err == nil {
			t.Fatal("no server, and connected")
		}
		cancel()
		select {
		case <-asked:
			return
		default:
		}
	}
	t.Error("the next server was never asked")
}
