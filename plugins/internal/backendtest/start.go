package backendtest

import (
	"encoding/json"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
	"github.com/anarchon-go/anarchon/storekit"
)

// Env returns an environment whose logger writes to the test's output.
func Env(t testing.TB) storekit.Env {
	return storekit.Env{Logger: slog.New(slog.NewTextHandler(t.Output(), nil))}
}

// Config validates options as a plugin does that receives them from its host.
func Config(t testing.TB, info storekit.Info, options map[string]any) storekit.Config {
	t.Helper()
	raw, err := json.Marshal(options)
	if err != nil {
		t.Fatal(err)
	}

	cfg, err := storekit.ParseConfig(info.Options, raw)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// StartBehindClosingProxy checks that a proxy that accepts connections and closes them, as it does
// while its server is starting, counts as an unreachable store, for which StartWithoutStore waits.
// The function configs returns the options to try for the proxy's address.
func StartBehindClosingProxy(t *testing.T, newBackend func(storekit.Env) storekit.Backend, configs func(addr string) []map[string]any) {
	t.Helper()
	behaviors := map[string]func(*testproxy.Proxy, net.Conn){
		"closes": func(*testproxy.Proxy, net.Conn) {},
		"resets": func(_ *testproxy.Proxy, c net.Conn) { _ = c.(*net.TCPConn).SetLinger(0) },
		"reads and closes": func(_ *testproxy.Proxy, c net.Conn) {
			_ = c.SetReadDeadline(time.Now().Add(100 * time.Millisecond)) // the client may send nothing
			_, _ = c.Read(make([]byte, 16<<10))
		},
	}

	for behavior, handle := range behaviors {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		proxy := testproxy.Serve(t, listener, handle)

		for _, config := range configs(proxy.Addr()) {
			c, err := storekit.Open(t.Context(), storekit.Plugin{
				InProcess:         newBackend,
				Config:            WithNamespace(config),
				StartWithoutStore: true,
				Logger:            slog.New(slog.DiscardHandler),
			})
			if err != nil {
				t.Errorf("the proxy %s, config %v: %v", behavior, config, err)
				continue
			}
			c.Close()
		}
	}
}
