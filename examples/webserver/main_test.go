package main

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestMain embeds the plugins in the test binary, as main does in the real program.
func TestMain(m *testing.M) {
	storekit.Embed(sqlitestore.New)
	storekit.Embed(postgresstore.New)
	os.Exit(m.Run())
}

// pod holds the fields of the pod in deploy.yaml that the tests check.
type pod struct {
	TerminationSeconds int `yaml:"terminationGracePeriodSeconds"`
	Spread             []struct {
		WhenUnsatisfiable string `yaml:"whenUnsatisfiable"`
	} `yaml:"topologySpreadConstraints"`
	Containers []struct {
		Env       []struct{ Name, Value string }
		Startup   *probe `yaml:"startupProbe"`
		Readiness *probe `yaml:"readinessProbe"`
		Liveness  *probe `yaml:"livenessProbe"`
		Mounts    []struct {
			Path string `yaml:"mountPath"`
		} `yaml:"volumeMounts"`
		Security struct {
			Seccomp struct{ Type string } `yaml:"seccompProfile"`
		} `yaml:"securityContext"`
	}
}

type probe struct {
	Get struct{ Path string } `yaml:"httpGet"`
}

func readPod(t *testing.T) pod {
	t.Helper()
	b, err := os.ReadFile("deploy.yaml")
	if err != nil {
		t.Fatal(err)
	}

	var d struct {
		Spec struct{ Template struct{ Spec pod } }
	}
	if err := yaml.Unmarshal(b, &d); err != nil {
		t.Fatal(err)
	}
	return d.Spec.Template.Spec
}

// TestServeAndStop checks that serve responds to the startup probe of deploy.yaml, with success
// only if it has a store, and returns when its context is canceled.
func TestServeAndStop(t *testing.T) {
	startup := readPod(t).Containers[0].Startup
	if startup == nil {
		t.Fatal("deploy.yaml has no startup probe, so a rollout would accept a pod without a store")
	}

	t.Chdir(t.TempDir()) // the SQLite file is created in the working directory
	t.Run("default store", func(t *testing.T) {
		t.Setenv("DATABASE_URL", "")
		serveOneRequest(t, startup.Get.Path, http.StatusOK)
	})
	t.Run("unreachable store", func(t *testing.T) {
		dir := t.TempDir() // holds no server's socket
		secret := filepath.Join(dir, "database-url")
		if err := os.WriteFile(secret, []byte("postgres:///app?user=app&host="+filepath.ToSlash(dir)), 0o600); err != nil {
			t.Fatal(err)
		}
		t.Setenv("DATABASE_URL", "@"+secret)
		serveOneRequest(t, startup.Get.Path, http.StatusServiceUnavailable)
	})
}

func serveOneRequest(t *testing.T, path string, want int) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- serve(ctx, listener) }()

	client := &http.Client{Timeout: 30 * time.Second} // the listener is already open, so the request waits for the server
	res, err := client.Get("http://" + listener.Addr().String() + path)
	if err != nil {
		t.Error(err)
	} else if err := res.Body.Close(); err != nil || res.StatusCode != want {
		t.Errorf("%s: %s, %v; want %d", path, res.Status, err, want)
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
	container := readPod(t).Containers[0]
	if container.Readiness == nil {
		t.Fatal("deploy.yaml has no readiness probe")
	}

	mux := newMux(func() error { return errors.New("store is down") })
	get := func(path string) int {
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		return w.Code
	}

	for _, p := range []*probe{container.Readiness, container.Liveness} {
		if p == nil {
			continue
		}
		if code := get(p.Get.Path); code != http.StatusOK {
			t.Errorf("probe %s returned %d during a store outage, want 200", p.Get.Path, code)
		}
	}
	if code := get("/healthz/jobs"); code != http.StatusServiceUnavailable {
		t.Errorf("/healthz/jobs returned %d during a store outage, want 503", code)
	}
}

// TestDeployment checks the settings of deploy.yaml that matter only in a cluster.
func TestDeployment(t *testing.T) {
	pod := readPod(t)
	const closing = 5 * time.Second // storekit.Plugin.CloseTimeout
	if got := time.Duration(pod.TerminationSeconds) * time.Second; got <= grace+stopTimeout+closing {
		t.Errorf("terminationGracePeriodSeconds is %v, but shutdown can take %v", got, grace+stopTimeout+closing)
	}
	if len(pod.Spread) != 1 || pod.Spread[0].WhenUnsatisfiable != "ScheduleAnyway" {
		t.Errorf("topologySpreadConstraints is %+v, want one with ScheduleAnyway", pod.Spread)
	}

	c := pod.Containers[0]
	if len(c.Mounts) == 0 || !strings.HasPrefix(c.Env[0].Value, "@"+c.Mounts[0].Path+"/") {
		t.Errorf("%+v names no mounted file, so a pod would keep a rotated password", c.Env[0])
	}
	if got := c.Security.Seccomp.Type; got != "RuntimeDefault" {
		t.Errorf(`the seccomp profile is %q, want RuntimeDefault for the level "restricted"`, got)
	}
}
