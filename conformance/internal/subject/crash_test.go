package subject

import (
	"errors"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/stores/transient"
	"github.com/anarchon-go/anarchon/storekit"
)

// No check takes these crashes, so each must become a complaint.
func TestWhichExitsAreCrashes(t *testing.T) {
	const killedPID, otherPID = 7, 8
	for name, tc := range map[string]struct {
		pid     int
		exit    string
		isCrash bool
	}{
		"uncaught error":            {otherPID, transient.PluginEnded("exit status 1"), true},
		"unrequested clean exit":    {otherPID, transient.PluginEnded("exit status 0"), true},
		"fatal signal":              {otherPID, transient.PluginEnded("signal: segmentation fault"), true},
		"a check's kill on Windows": {killedPID, transient.PluginEnded("exit status 1"), false},
		"out of memory":             {otherPID, transient.PluginEnded("signal: killed"), false},
		"killed by the host":        {otherPID, "the plugin ended: it hung", false},
		"failed start":              {0, transient.PluginEnded("exit status 1"), false},
	} {
		t.Run(name, func(t *testing.T) {
			var p Plugin
			w := p.newCrashWatcher()
			w.expectKill(killedPID)
			w.recordEvent(storekit.Down{PID: tc.pid, Err: errors.New(tc.exit)})

			complaints := strings.Join(p.Complaints(), "\n")
			if got := strings.Contains(complaints, tc.exit); got != tc.isCrash {
				t.Errorf("reported as a crash = %v, want %v; complaints: %q", got, tc.isCrash, complaints)
			}
		})
	}
}

func TestHangCountsUnlessFrozen(t *testing.T) {
	const frozenPID, otherPID = 7, 8
	for pid, want := range map[int]bool{frozenPID: false, otherPID: true} {
		var w crashWatcher
		w.expectHang(frozenPID)
		w.recordEvent(storekit.Hung{PID: pid})
		w.recordEvent(storekit.Down{PID: pid, Err: errors.New("the plugin ended: it hung")})

		if got := w.take() != nil; got != want {
			t.Errorf("process %d: hang reported = %v, want %v", pid, got, want)
		}
	}
}
