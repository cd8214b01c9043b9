package screen

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
)

func TestPipeIsNeverSilentForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out, errs strings.Builder
		cmd := new(cobra.Command)
		cmd.SetOut(&out)
		cmd.SetErr(&errs)
		s := ForReport(cmd)
		s.SetVerdict("PASS")

		s.SetProgress(Progress{Text: "observing", Until: time.Now().Add(time.Minute)})
		time.Sleep(15 * time.Second)
		s.Logf("a step") // postpones the reminder
		time.Sleep(40 * time.Second)
		long := strings.Repeat("word ", 50) + "\n\tCONFIG SET a b"
		fmt.Fprint(s.Out, long)
		Close(cmd)
		time.Sleep(time.Minute)

		if got, want := errs.String(), "a step\nstill observing; 27s left\nstill observing; 9s left\n"; got != want {
			t.Errorf("standard error = %q, want %q", got, want)
		}
		if got := out.String(); got != long {
			t.Errorf("standard output = %q, want it unchanged", got)
		}
	})
}

func TestProgressFitsItsLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		timed := progressLine{Progress: Progress{Text: "observing", Until: now.Add(10 * time.Second)}, since: now.Add(-10 * time.Second)}
		for _, c := range []struct {
			line  progressLine
			width int
			want  string
		}{
			{timed, 79, "[██████████░░░░░░░░░░] observing; 10s left"},
			{timed, 28, "[███░░░] observing; 10s left"},
			{timed, 15, "obse…; 10s left"},
			{progressLine{Progress: Progress{Text: "running", Done: 1, Total: 4}}, 79, "[█████░░░░░░░░░░░░░░░] running; 1 of 4 done"},
			{progressLine{Progress: Progress{Text: "waiting", Deadline: now.Add(time.Minute)}}, 79, "waiting; at most 1m left"},
			{progressLine{Progress: Progress{Text: "overdue", Until: now.Add(-time.Second)}}, 79, "overdue …"},
		} {
			if got := c.line.format(c.width); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		}
	})
}
