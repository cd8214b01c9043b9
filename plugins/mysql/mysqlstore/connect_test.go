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

// TestUnresponsiveServer checks that an unresponsive host does not prevent connecting to the next
// host of the url, even if calls have short deadlines.
func TestUnresponsiveServer(t *testing.T) {
	listen := func() net.Listener {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		return l
	}

	silent, next := listen(), listen()
	contacted := make(chan bool)
	go func() {
		if conn, err := next.Accept(); err == nil {
			conn.Close()
			close(contacted)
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
			t.Fatal("connected although no server is available")
		}
		cancel()

		select {
		case <-contacted:
			return
		default:
		}
	}
	t.Error("the next server was never contacted")
}
