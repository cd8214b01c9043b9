package storekit

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/internal/batch"
)

// inProcessPlugin returns a Plugin whose backend runs in this process.
func inProcessPlugin(t testing.TB, factory Factory, config map[string]any) Plugin {
	return Plugin{InProcess: factory, Config: config, Logger: testLogger(t), StartTimeout: waitTimeout, CallTimeout: waitTimeout}
}

// inBothForms runs a test with a plugin process and with an in-process backend.
func inBothForms(t *testing.T, test func(t *testing.T, plugin func(config map[string]any) Plugin)) {
	t.Run("process", func(t *testing.T) {
		test(t, func(config map[string]any) Plugin { return testPlugin(t, "plugin", config) })
	})
	t.Run("in process", func(t *testing.T) {
		test(t, func(config map[string]any) Plugin { return inProcessPlugin(t, newFake, config) })
	})
}

func TestErrorClassesInBothForms(t *testing.T) {
	inBothForms(t, func(t *testing.T, plugin func(map[string]any) Plugin) { wantErrorClasses(t, open(t, plugin(nil))) })
}

func TestInProcess(t *testing.T) {
	var events []Event
	var mu sync.Mutex
	p := inProcessPlugin(t, newFake, map[string]any{"poolSize": 3})
	p.OnEvent = func(e Event) {
		mu.Lock()
		defer mu.Unlock()
		events = append(events, e)
	}

	c := open(t, p)
	if info := c.Info(); info.Name != "fake" || info.Version != "1.2.3" {
		t.Errorf("the plugin is %s %s, want fake 1.2.3", info.Name, info.Version)
	}
	if pid := c.PID(); pid != os.Getpid() {
		t.Errorf("PID = %d, want that of this process, %d", pid, os.Getpid())
	}
	if state := c.State(); state != StateReady {
		t.Errorf("State = %v, want ready", state)
	}
	if d, err := c.Describe(t.Context()); err != nil || d.Product != "fake 1" {
		t.Errorf("Describe = %+v, %v; want the product fake 1", d, err)
	}

	if err := c.Close(); err != nil {
		t.Error(err)
	}
	if _, err := c.Claim(t.Context(), claim("a")); !errors.Is(err, store.ErrNotApplied) || !errors.Is(err, errClosed) {
		t.Errorf("claim after Close: %v", err)
	}
	if c.PID() != 0 || c.State() != StateClosed {
		t.Errorf("after Close: pid %d, %v", c.PID(), c.State())
	}
	if len(events) != 3 {
		t.Errorf("events: %+v; want Starting, Ready, Closed", events)
	}

	found, err := Inspect(t.Context(), p)
	if err != nil || found.Name != "fake" || found.Path == "" {
		t.Errorf("Inspect: %+v, %v", found, err)
	}
}

// An in-process backend that hangs cannot be killed, but callers still return at their deadline.
func TestHangInProcess(t *testing.T) {
	release := make(chan struct{})
	p := inProcessPlugin(t, func(env Env) Backend { return &deadlineIgnorer{newFake(env).(*fake), release} }, nil)
	p.CallTimeout = 100 * time.Millisecond
	p.CloseTimeout = time.Second
	c := open(t, p)

	for range 2 * batch.CallsPerVerb {
		if _, err := c.Claim(t.Context(), claim("a")); !errors.Is(err, store.ErrUnknown) || !strings.Contains(err.Error(), "no answer within 100ms") {
			t.Errorf("%v; want ErrUnknown", err)
		}
	}

	if err := c.Close(); err == nil || !strings.Contains(err.Error(), "calls in flight did not end") {
		t.Errorf("Close: %v; want an error about the calls in flight", err)
	}
	close(release)
	goleak.VerifyNone(t)
}

// deadlineIgnorer is a backend that ignores its context.
type deadlineIgnorer struct {
	*fake
	release chan struct{}
}

func (d *deadlineIgnorer) Claim(context.Context, store.ClaimRequest) (store.ClaimAnswer, error) {
	<-d.release
	return store.ClaimAnswer{}, nil
}

func TestInProcessRefuses(t *testing.T) {
	for _, test := range []struct {
		name string
		set  func(*Plugin)
		want string
	}{
		{"option", func(p *Plugin) { p.Config = map[string]any{"poolsize": 3} },
			`plugin fake (in this process): configure: unknown option "poolsize"; did you mean "poolSize"?`},
		{"store", func(p *Plugin) { p.Config = map[string]any{"do": "refuse"} }, "plugin fake (in this process): configure: cannot log in"},
		{"panic", func(p *Plugin) { p.Config = map[string]any{"do": "panic in configure"} }, "no store today"},
		{"version", func(p *Plugin) { p.MinVersion = "2.0.0" }, "the plugin's version is 1.2.3"},
		{"time", func(p *Plugin) {
			p.Config = map[string]any{"do": "hang in configure"}
			p.StartTimeout = 50 * time.Millisecond
		}, "the start timeout is 50ms"},
		{"path", func(p *Plugin) { p.Path = "./x" }, "InProcess and Path (./x) are both set"},
		{"sum", func(p *Plugin) { p.SHA256 = strings.Repeat("0", 64) }, "SHA256 and InProcess are both set"},
		{"nothing", func(p *Plugin) { p.InProcess = func(Env) Backend { return nil } }, "factory returned nil"},
		{"panic of the factory", func(p *Plugin) { p.InProcess = func(Env) Backend { panic("no parts") } }, "the factory panicked: no parts"},
	} {
		t.Run(test.name, func(t *testing.T) {
			p := inProcessPlugin(t, newFake, nil)
			test.set(&p)
			c, err := Open(t.Context(), p)
			if err == nil {
				c.Close()
			}
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%v; want %q", err, test.want)
			}
		})
	}
	goleak.VerifyNone(t)
}
