package redisstore

import (
	"log/slog"
	"net"
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
	"github.com/anarchon-go/anarchon/storekit"
)

// A proxy whose server is still starting accepts connections and closes them. StartWithoutStore
// must treat that as an unreachable store.
func TestStartBehindClosingProxy(t *testing.T) {
	for behavior, handle := range map[string]func(*testproxy.Proxy, net.Conn){
		"closes":           func(*testproxy.Proxy, net.Conn) {},
		"resets":           func(_ *testproxy.Proxy, c net.Conn) { _ = c.(*net.TCPConn).SetLinger(0) },
		"reads and closes": func(_ *testproxy.Proxy, c net.Conn) { _, _ = c.Read(make([]byte, 16<<10)) },
	} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		addr := testproxy.Serve(t, listener, handle).Addr()
		for _, config := range []map[string]any{
			{"url": "redis://" + addr},
			{"url": "rediss://" + addr},
			{"url": "redis://app:pw@" + addr + "/1"},
			{"url": "redis://" + addr, "cluster": true},
			{"url": "redis://" + addr, "sentinelMaster": "main"},
		} {
			c, err := storekit.Open(t.Context(), storekit.Plugin{InProcess: New, Config: config, StartWithoutStore: true, Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				t.Errorf("the proxy %s, config %v: %v", behavior, config, err)
				continue
			}
			c.Close()
		}
	}
}
