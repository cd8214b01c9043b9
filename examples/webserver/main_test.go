package main

import (
	"context"
	"net"
	"net/http"
	"os"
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
	res, err := client.Get("http://" + listener.Addr().String() + "/healthz")
	if err != nil {
		t.Fatal(err)
	}
	if err := res.Body.Close(); err != nil || res.StatusCode != http.StatusOK {
		t.Errorf("/healthz: %s, %v", res.Status, err)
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
