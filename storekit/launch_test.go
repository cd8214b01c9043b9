package storekit

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
	"github.com/anarchon-go/anarchon/storekit/internal/pluginlog"
)

// wantOpenError opens a plugin that must fail to start, and checks the error's text.
func wantOpenError(t *testing.T, p Plugin, want ...string) error {
	t.Helper()
	err := refusal(t, p)
	wantErrorText(t, err, want...)
	return err
}

func wantErrorText(t *testing.T, err error, want ...string) {
	t.Helper()
	for _, w := range want {
		if !strings.Contains(err.Error(), w) {
			t.Errorf("the error does not contain %q:\n%v", w, err)
		}
	}
}

func refusal(t *testing.T, p Plugin) error {
	t.Helper()
	c, err := Open(t.Context(), p)
	if err == nil {
		c.Close()
		t.Fatal("Open succeeded")
	}
	return err
}

func TestNoPlugin(t *testing.T) {
	dir := t.TempDir()
	for _, c := range []struct {
		name, text string
		want       []string
	}{
		{"exits", "#!/bin/sh\nexit 0\n", []string{"ended before the handshake", "exit status 0", "is it an anarchon plugin"}},
		{"fails", "#!/bin/sh\necho no database >&2\nexit 7\n", []string{"exit status 7", "no database"}},
		{"noise", "#!/bin/sh\necho hello\nsleep 60\n", []string{`printed "hello" to stdout`, "storekit.Serve"}},
		{"bars", "#!/bin/sh\necho 'a|b|c|d|e'\nsleep 60\n", []string{`printed "a|b|c|d|e"`}},
		{"rpc", "#!/bin/sh\necho '1|1|unix|/tmp/x|netrpc|'\nsleep 60\n", []string{"netrpc"}},
		{"empty", "", []string{"not an executable for this system"}},
		{"no interpreter", "#!/no/such/interpreter\n", []string{"interpreter", "missing"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := Plugin{Path: script(t, filepath.Join(dir, c.name), c.text), Logger: testLogger(t)}
			wantOpenError(t, p, append(c.want, "plugin "+c.name)...)
		})
	}
}

func TestBadHandshake(t *testing.T) {
	for as, want := range map[string][]string{
		"noise first":     {`printed "Welcome to my plugin!" to stdout`, "before it calls storekit.Serve"},
		"huge first line": {`printed "xxxx`, "before it calls storekit.Serve"},
		"exit":            {"exit status 4", "libfoo.so.3: not today"},
		"runtime panic":   {"exit status 2", "panic: boom at start"},
		"version 2":       {"serves version 2", "requires version 1"},
		"other cookie":    {"ended before the handshake", "This binary is a plugin"},
		"tcp":             {`listens on "tcp"`, "Unix socket"},
		"no socket":       {"info", "/nonexistent/plugin.sock"},
	} {
		t.Run(as, func(t *testing.T) { wantOpenError(t, testPlugin(t, as, nil), want...) })
	}
}

func TestHangInTheHandshake(t *testing.T) {
	openHanging(t, testPlugin(t, "hang", nil), "looking for my keys", "no handshake in time", "printed nothing to stdout")
}

// openHanging opens a plugin that prints something and then hangs during startup. It allows a busy
// machine more time to get that far.
func openHanging(t *testing.T, p Plugin, reached string, want ...string) {
	t.Helper()
	for p.StartTimeout = 500 * time.Millisecond; ; p.StartTimeout *= 2 {
		begin := time.Now()
		err := refusal(t, p)
		if took := time.Since(begin); took < p.StartTimeout {
			t.Errorf("took %v; want at least %v", took, p.StartTimeout)
		} else if took > p.StartTimeout+waitTimeout {
			inconclusive.Errorf(t, "took %v, and may take %v", took, p.StartTimeout)
		}

		if strings.Contains(err.Error(), reached) || p.StartTimeout > waitTimeout {
			wantErrorText(t, err, append(want, reached, "start timeout is "+store.FormatDuration(p.StartTimeout))...)
			return
		}
	}
}

// A handshake that arrives just before the timeout is not reported as missing.
func TestLateHandshake(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("the start timeout is 1s"))
	g := &generation{log: new(pluginlog.Output)}
	wantErrorText(t, g.handshakeError(ctx, "1|1|unix|/tmp/plugin.sock|grpc|", ctx.Err()), "no time was left after the handshake (the start timeout is 1s)")
}

// Canceling Open at any stage is reported as a cancellation, not as a failure of the plugin.
func TestOpenIsCanceled(t *testing.T) {
	reason := errors.New("terminated signal received")
	for _, c := range []struct {
		when, as, do string
		after        time.Duration
	}{
		{"before it begins", "plugin", "right", 0},
		{"in the handshake", "hang", "right", 200 * time.Millisecond},
		{"in the configuration", "plugin", "hang in configure", time.Second},
	} {
		t.Run(c.when, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithCancelCause(t.Context())
			if c.after == 0 {
				cancel(reason)
			} else {
				time.AfterFunc(c.after, func() { cancel(reason) })
			}

			log := new(testlog.Buffer)
			p := testPlugin(t, c.as, map[string]any{"do": c.do})
			p.StartTimeout = time.Minute
			p.Logger = log.Logger()

			_, err := Open(ctx, p)
			if !errors.Is(err, context.Canceled) || !errors.Is(err, reason) {
				t.Fatalf("Open: %v", err)
			}
			if want := "startup was canceled: terminated signal received"; !strings.HasSuffix(err.Error(), want) || !strings.Contains(log.String(), want) {
				t.Errorf("the error is %q, and the log:\n%s", err, log)
			}
		})
	}
}

func TestConfigureRefused(t *testing.T) {
	with := func(kv ...any) Plugin {
		config := map[string]any{}
		for i := 0; i < len(kv); i += 2 {
			config[kv[i].(string)] = kv[i+1]
		}
		return testPlugin(t, "plugin", config)
	}

	err := wantOpenError(t, with("passwort", "hunter2-secret", "poolSize", 11, "timeout", 5),
		`unknown option "passwort"; did you mean "password"?`, `option "poolSize" is 11; it must be 1 to 10`, `option "timeout" is 5; it must be a duration`)
	if !errors.Is(err, store.ErrInvalid) {
		t.Errorf("%v; want ErrInvalid", err)
	}
	if strings.Contains(err.Error(), "hunter2") {
		t.Errorf("the error shows a value of an unknown option: %v", err)
	}

	err = wantOpenError(t, with("do", "newer format"), "format 7", "format 3", "plugin fake")
	if !errors.Is(err, store.ErrStoreFormat) {
		t.Errorf("%v; want the class store format", err)
	}

	err = wantOpenError(t, with("do", "panic in configure"), "no store today")
	if !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("%v; want ErrNotApplied", err)
	}
	if strings.Contains(err.Error(), store.ErrNotApplied.Error()) {
		t.Errorf("%v; an error from Open must not contain the text of its class", err)
	}

	openHanging(t, with("do", "hang in configure"), "configure: ", "no answer in time")
}

func TestInfoPanics(t *testing.T) {
	p := testPlugin(t, "plugin", nil)
	p.Env = append(p.Env, "STOREKIT_TEST_INFO_PANICS=1")
	wantOpenError(t, p, "info is broken")
}
