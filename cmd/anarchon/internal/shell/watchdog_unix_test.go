//go:build linux || darwin

package shell

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// A command may search the process list for a word, to find out whether a program is running.
func TestWatchdogShowsNoWordsInProcessList(t *testing.T) {
	const unusedSession = 1 << 30 // above the highest process id
	f := newFixture(t)
	w, err := startWatchdog(unusedSession, time.Second, f.runner.lifeline, &output{})
	if err != nil {
		t.Fatal(err)
	}
	defer w.stop()

	for _, word := range []string{"collect", "sleep", "watchdog"} {
		if slices.ContainsFunc(w.cmd.Args, func(arg string) bool { return strings.Contains(arg, word) }) {
			t.Errorf("the arguments of the watchdog contain %q", word)
		}
	}
}
