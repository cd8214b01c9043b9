package main

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestMain embeds the plugin in the test binary, as main does in the real program.
func TestMain(m *testing.M) {
	storekit.Embed(sqlitestore.New)
	os.Exit(m.Run())
}

// TestServeAndStop checks that serve responds to requests and returns when its context is canceled.
func TestServeAndStop(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("DATABASE_URL", "")
	t.Chdir(dir) // the SQLite file is created in the working directory
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- serve(ctx, listener) }()
	client := &http.Client{Timeout: 30 * time.Second} // the listener is already open, so the request waits for the server
	res, err := client.Get("http://" + listener.Addr().String() + "/healthz/jobs")
	if err != nil {
		t.Fatal(err)
	}
	if err := res.Body.Close(); err != nil || res.StatusCode != http.StatusOK {
		t.Errorf("/healthz/jobs: %s, %v", res.Status, err)
	}
	client.CloseIdleConnections()
	stop()
	select {
	case err := <-done:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(time.Minute):
		t.Fatal("serve did not return after its context was canceled")
	}
}

// TestReadyDuringStoreOutage checks that the readiness probe of deploy.yaml keeps succeeding
// while the store is down. Otherwise an outage would remove every pod from the load balancer.
func TestReadyDuringStoreOutage(t *testing.T) {
	b, err := os.ReadFile("deploy.yaml")
	if err != nil {
		t.Fatal(err)
	}
	probes := regexp.MustCompile(`httpGet: {path: (\S+),`).FindAllSubmatch(b, -1)
	if len(probes) == 0 {
		t.Fatal("deploy.yaml has no HTTP probe")
	}
	mux := newMux(func() error { return errors.New("store is down") })
	get := func(path string) int {
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		return w.Code
	}
	for _, probe := range probes {
		if code := get(string(probe[1])); code != http.StatusOK {
			t.Errorf("probe %s returned %d during a store outage, want 200", probe[1], code)
		}
	}
	if code := get("/healthz/jobs"); code != http.StatusServiceUnavailable {
		t.Errorf("/healthz/jobs returned %d during a store outage, want 503", code)
	}
}

// TestDeployment checks that terminationGracePeriodSeconds exceeds the longest possible shutdown.
func TestDeployment(t *testing.T) {
	b, err := os.ReadFile("deploy.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var d struct {
		Spec struct {
			Template struct {
				Spec struct {
					TerminationGracePeriodSeconds int `yaml:"terminationGracePeriodSeconds"`
				}
			}
		}
	}
	if err := yaml.Unmarshal(b, &d); err != nil {
		t.Fatal(err)
	}
	const closing = 5 * time.Second // storekit.Plugin.CloseTimeout
	if got := time.Duration(d.Spec.Template.Spec.TerminationGracePeriodSeconds) * time.Second; got <= grace+stopTimeout+closing {
		t.Errorf("terminationGracePeriodSeconds is %v, but shutdown can take %v", got, grace+stopTimeout+closing)
	}
}
