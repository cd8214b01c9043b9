package conformance

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/observation"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

func TestPoolMayDropOneSilentConnectionPerCall(t *testing.T) {
	kitTest(t)
	t.Parallel()
	check, _ := checks.Get("link/silent")

	res := runAsUser(t, 1, check, observation.Default, func() kit.Subject {
		all := model.New(model.Options{})
		return &inprocess.Memory{Name: "model", Process: func(namespace string) store.Store {
			return &growingPool{Store: all.Namespace(namespace), size: func(int) int { return 29 }}
		}}
	})
	if res.Outcome != kit.Pass {
		t.Fatalf("a pool of 30 connections: want a pass, got\n%s", res.Text())
	}

	i := slices.IndexFunc(res.Figures, func(f kit.Figure) bool { return f.Name == "working again after" })
	wantOutput(t, res.Figures[i].Value, "failed calls: 30")
}

func TestSilentConnectionsOfHTTPClients(t *testing.T) {
	kitTest(t)
	tier.Nightly(t, "waits more than a minute for a plugin to reconnect")
	t.Parallel()

	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "ok")
	}))
	server.Config.Protocols = new(http.Protocols)
	server.Config.Protocols.SetHTTP1(true)
	server.Config.Protocols.SetUnencryptedHTTP2(true)
	server.Start()
	t.Cleanup(server.Close)

	for _, tc := range []struct {
		client string
		exit   int
		want   []string
	}{
		{"http2", 1, []string{"R-ERROR-7", "sent nothing on a new connection", "enable its pings"}},
		{"http2-pings", 0, []string{"working again after"}},
		{"pool", 0, []string{"working again after"}},
	} {
		t.Run(tc.client, func(t *testing.T) {
			t.Parallel()
			out, exit := execSuite(t, "-test.v", "-test.run=TestConformance/link/silent",
				"-plugin=./testdata/httpstore", "-config=url="+server.URL, "-config=client="+tc.client)
			if exit != tc.exit {
				t.Errorf("exit status = %d, want %d; output:\n%s", exit, tc.exit, out)
			}
			wantOutput(t, out, tc.want...)
		})
	}
}
