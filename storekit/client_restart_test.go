package storekit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/harness/sigstop"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// eventLog collects a plugin's events.
type eventLog struct {
	mu      sync.Mutex
	events  []Event
	changed chan struct{} // closed, and replaced, at each event
}

func newEventLog() *eventLog { return &eventLog{changed: make(chan struct{})} }

func (l *eventLog) add(e Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.events = append(l.events, e)
	close(l.changed)
	l.changed = make(chan struct{})
}

// await waits until any event satisfies the condition, and returns all events so far.
func (l *eventLog) await(t *testing.T, what string, is func(Event) bool) []Event {
	t.Helper()
	late := time.After(waitTimeout)
	for {
		l.mu.Lock()
		events, changed := slices.Clone(l.events), l.changed
		l.mu.Unlock()
		if slices.ContainsFunc(events, is) {
			return events
		}

		select {
		case <-changed:
		case <-late:
			inconclusive.Fatalf(t, "no %s within %v; events: %+v", what, waitTimeout, events)
		}
	}
}

func names(events []Event) string {
	var out []string
	for _, e := range events {
		out = append(out, strings.TrimPrefix(fmt.Sprintf("%T", e), "storekit."))
	}
	return strings.Join(out, " ")
}

// isReady matches the Ready event of any process other than pid.
func isReady(pid int) func(Event) bool {
	return func(e Event) bool {
		r, ok := e.(Ready)
		return ok && r.PID != pid
	}
}

func isClosedEvent(e Event) bool {
	_, ok := e.(Closed)
	return ok
}

// A plugin that died is restarted even if there are no calls.
func TestRestartWithoutACall(t *testing.T) {
	log := newEventLog()
	p := testPlugin(t, "plugin", nil)
	p.OnEvent = log.add
	c := open(t, p)
	if c.State() != StateReady {
		t.Errorf("state %v; want ready", c.State())
	}

	first := c.PID()
	syscall.Kill(first, syscall.SIGKILL)
	log.await(t, "second start", isReady(first))
	if pid := c.PID(); pid == first || pid == 0 {
		t.Errorf("pid %d after %d", pid, first)
	}

	c.Close()
	events := log.await(t, "end", isClosedEvent)
	if got, want := names(events), "Starting Ready Down Starting Ready Closed"; got != want {
		t.Fatalf("events %s; want %s", got, want)
	}

	down := events[2].(Down)
	if down.PID != first {
		t.Errorf("Down.PID = %d, want that of the first process, %d", down.PID, first)
	}
	if down.Failures != 1 {
		t.Errorf("Down.Failures = %d, want 1", down.Failures)
	}
	if down.Broken {
		t.Error("Down.Broken = true, want false")
	}
	if down.Pause != 0 {
		t.Errorf("Down.Pause = %v, want 0", down.Pause)
	}
	if want := "signal: killed"; !strings.Contains(down.Err.Error(), want) {
		t.Errorf("Down.Err = %q, want it to contain %q", down.Err, want)
	}

	ready := events[1].(Ready)
	if ready.PID != first {
		t.Errorf("Ready.PID = %d, want %d", ready.PID, first)
	}
	if ready.Version != "1.2.3" {
		t.Errorf("Ready.Version = %q, want 1.2.3", ready.Version)
	}
	if ready.Took <= 0 {
		t.Errorf("Ready.Took = %v, want more than 0", ready.Took)
	}

	if s := events[3].(Starting); s.Failures != 1 {
		t.Errorf("Starting.Failures = %d at the restart, want 1", s.Failures)
	}
	if e := events[5].(Closed); e.Err != nil && strings.Contains(e.Err.Error(), "did not exit and was killed") {
		inconclusive.Errorf(t, "%v", e.Err)
	} else if e.Err != nil || c.State() != StateClosed {
		t.Errorf("Closed.Err = %v in state %v, want no error and closed", e.Err, c.State())
	}
}

// Calls wait for a restart until their deadline, and then report why the plugin is down.
func TestCallsWaitForARestart(t *testing.T) {
	fire := filepath.Join(t.TempDir(), "fire")
	c := open(t, testPlugin(t, "plugin", map[string]any{"do": "exit if there is " + fire}))
	c.mu.Lock()
	c.breaker.restartPolicy = restartPolicy{healthyAfter: time.Hour, minDelay: 50 * time.Millisecond, maxDelay: 50 * time.Millisecond, breakAfter: 1 << 30}
	c.mu.Unlock()

	if err := os.WriteFile(fire, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	gen := c.current()
	syscall.Kill(c.PID(), syscall.SIGKILL)
	<-gen.proc.Done()
	awaitFailures(t, c, 2) // wait until the last output has been recorded

	begin := time.Now()
	ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
	defer cancel()
	_, err := c.Claim(ctx, claim("a"))
	if !errors.Is(err, store.ErrNotApplied) || !errors.Is(err, context.DeadlineExceeded) || store.IsUnknown(err) {
		t.Errorf("claim: %v; want ErrNotApplied", err)
	}
	for _, want := range []string{"the plugin is down", "exit status 5", "the disk is on fire"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("%q does not contain %q", err, want)
		}
	}
	if took := time.Since(begin); took < 500*time.Millisecond {
		t.Errorf("the call returned after %v; its deadline was 500ms", took)
	}

	// A call that waits gets through when the plugin comes up.
	answered := make(chan error, 1)
	go func() {
		_, err := c.Claim(context.Background(), claim("a"))
		answered <- err
	}()
	if err := os.Remove(fire); err != nil {
		t.Fatal(err)
	}
	if err := <-answered; err != nil {
		t.Errorf("claim after the repair: %v", err)
	}
}

// awaitFailures waits until the given number of consecutive failures is reached.
func awaitFailures(t *testing.T, c *Client, n int) {
	t.Helper()
	await.Until(t, fmt.Sprint(n, " consecutive failures"), func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.breaker.failures >= n
	})
}

// A plugin that panics on every start opens the breaker, and calls then fail immediately with the
// cause. Once the plugin can start again, a trial start restores service.
func TestCrashLoop(t *testing.T) {
	fire := filepath.Join(t.TempDir(), "fire")
	log := newEventLog()
	p := testPlugin(t, "plugin", map[string]any{"do": "panic if there is " + fire})
	p.OnEvent = log.add
	c := open(t, p)
	c.mu.Lock()
	c.breaker.minDelay = 10 * time.Millisecond
	c.breaker.maxDelay = 2 * time.Second
	c.mu.Unlock()

	if err := os.WriteFile(fire, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	waits := make(chan error, 1) // a call that is waiting when the breaker opens
	syscall.Kill(c.PID(), syscall.SIGKILL)
	awaitFailures(t, c, 1)
	go func() {
		_, err := c.Describe(context.Background())
		waits <- err
	}()
	events := log.await(t, "broken row", func(e Event) bool {
		d, ok := e.(Down)
		return ok && d.Broken
	})

	begin := time.Now()
	_, err := c.Claim(t.Context(), claim("a"))
	if took := time.Since(begin); took > c.spec.CallTimeout/2 {
		inconclusive.Errorf(t, "the call was refused after %v; want at once", took)
	}
	for caller, err := range map[string]error{"claim": err, "the call that waited": <-waits} {
		if !errors.Is(err, ErrCrashLoop) || !errors.Is(err, store.ErrNotApplied) {
			t.Errorf("%s: %v; want a crash loop, not applied", caller, err)
			continue
		}
		for _, want := range []string{"plugin fake: ", "keeps crashing", "exit status 2", "panic: the disk is on fire", "goroutine "} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %q does not contain %q", caller, err, want)
			}
		}
	}

	for i, e := range events {
		if d, ok := e.(Down); ok && d.Broken != (d.Failures >= defaultPolicy.breakAfter) {
			t.Errorf("event %d: %+v", i, d)
		}
	}

	// Half-open: the next start is a trial.
	if err := os.Remove(fire); err != nil {
		t.Fatal(err)
	}
	for {
		_, err := c.Claim(t.Context(), claim("a"))
		if err == nil {
			break
		}
		if !errors.Is(err, ErrCrashLoop) {
			t.Fatalf("claim before the trial start: %v; want ErrCrashLoop", err)
		}
		time.Sleep(10 * time.Millisecond)
	}

	// The plugin dies soon after the trial, so the count continues and calls fail again.
	if err := os.WriteFile(fire, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c.mu.Lock()
	before := c.breaker.failures
	c.mu.Unlock()
	syscall.Kill(c.PID(), syscall.SIGKILL)
	awaitFailures(t, c, before+1)
	if s := c.State(); s != StateBroken && s != StateStarting {
		t.Errorf("state is %v after a failed trial start", s)
	}
}

// A plugin that hangs is noticed long before the deadline of the call.
func TestHangIsNoticedBeforeTheDeadline(t *testing.T) {
	log := newEventLog()
	p := testPlugin(t, "plugin", nil)
	p.OnEvent = log.add
	p.CallTimeout = 10 * time.Minute
	c := open(t, p)
	c.slowAfter = 50 * time.Millisecond
	c.healthTimeout = time.Second

	pid := c.PID()
	if err := sigstop.Freeze(pid); err != nil {
		t.Fatal(err)
	}
	_, err := c.Claim(t.Context(), claim("a"))
	if !errors.Is(err, store.ErrUnknown) || !strings.Contains(err.Error(), "it hung, with no answer to a health check within 1s, and was killed") {
		t.Errorf("claim: %v; want unknown, because the plugin hung", err)
	}

	events := log.await(t, "second start", isReady(pid))
	if got, want := names(events), "Starting Ready Hung Down Starting Ready"; got != want {
		t.Errorf("events %s; want %s", got, want)
	}
}

// A plugin under a debugger may be unresponsive for a long time.
func TestDebuggedPluginIsNotKilled(t *testing.T) {
	p := testPlugin(t, "plugin", nil)
	p.Debug = true
	p.StartTimeout = 0
	p.CallTimeout = 0
	c := open(t, p)
	c.slowAfter = 10 * time.Millisecond
	c.healthTimeout = 10 * time.Millisecond
	if c.spec.CallTimeout != time.Hour || c.spec.StartTimeout != time.Hour {
		t.Error("Debug did not extend the call timeout")
	}

	pid := c.PID()
	if err := sigstop.Freeze(pid); err != nil {
		t.Fatal(err)
	}
	answered := make(chan error, 1)
	go func() {
		_, err := c.Claim(context.Background(), claim("a"))
		answered <- err
	}()

	// The health check that the call triggers may end before the test can observe it.
	gen := c.current()
	c.checkHealth(gen)
	for gen.probing.Load() {
		time.Sleep(time.Millisecond)
	}

	syscall.Kill(pid, syscall.SIGCONT)
	if err := <-answered; err != nil || c.PID() != pid {
		t.Errorf("%v; pid %d after %d", err, c.PID(), pid)
	}
}

// A callback that blocks or panics does not affect the plugin, and a slow callback still receives
// every event in order.
func TestBlockingAndPanickingCallbacks(t *testing.T) {
	release := make(chan struct{})
	var once sync.Once
	log := newEventLog()
	p := testPlugin(t, "plugin", nil)
	p.OnEvent = func(e Event) {
		<-release
		log.add(e)
		if _, ok := e.(Ready); ok {
			panic("no, thanks")
		}
	}
	c := open(t, p)
	t.Cleanup(func() { once.Do(func() { close(release) }) })

	for range 3 {
		before := c.PID()
		syscall.Kill(before, syscall.SIGKILL)
		await.Until(t, "a restart of the plugin while the callback blocks", func() bool { return c.PID() != before && c.PID() != 0 })
	}

	begin := time.Now()
	c.Close()
	if took := time.Since(begin); took > c.spec.CloseTimeout+flushGrace+5*time.Second {
		inconclusive.Errorf(t, "Close took %v", took)
	}

	once.Do(func() { close(release) })
	events := log.await(t, "end", isClosedEvent)
	if got, want := names(events), "Starting Ready"+strings.Repeat(" Down Starting Ready", 3)+" Closed"; got != want {
		t.Errorf("events %s; want %s", got, want)
	}
}

func TestEventsOfAnOpenThatFails(t *testing.T) {
	log := newEventLog()
	p := testPlugin(t, "exit", nil)
	p.OnEvent = log.add
	_, err := Open(t.Context(), p)
	if err == nil {
		t.Fatal("Open succeeded, want an error")
	}

	events := log.await(t, "end", isClosedEvent)
	if got, want := names(events), "Starting Closed"; got != want {
		t.Fatalf("events %s; want %s", got, want)
	}
	if got := events[1].(Closed).Err; got != err {
		t.Errorf("Closed.Err = %v, want the error of Open, %v", got, err)
	}
}
