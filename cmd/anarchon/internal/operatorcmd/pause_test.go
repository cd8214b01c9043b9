package operatorcmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/output"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

// Jobs that have only a definition can be selected, and a typo is refused.
func TestPauseRegisteredJobs(t *testing.T) {
	o, out, _ := newTestOperator(t, storeWithDefinitions(t, "invoices/a", "invoices/b", "mail"))
	o.allowUnknownFlag(o.cmd)
	if err := o.pause(t.Context(), []string{"mail", "mial"}, 0); cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), "did you mean mail?") {
		t.Errorf("typo: err = %v, want a usage error that suggests mail", err)
	}

	const want = "invoices/a: paused by kim (indefinitely)\ninvoices/b: paused by kim (indefinitely)\n"
	if err := o.pause(t.Context(), []string{"invoices/*", "invoices/a"}, 0); err != nil || out.String() != want {
		t.Errorf("pattern: got %q, %v; want %q", out, err, want)
	}
}

func TestPauseAllWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, _, _ := newTestOperator(t, storeWithDefinitions(t, "n"))
		start := time.Now()
		if err := o.pauseAll(t.Context(), 0, operator.PauseAllOptions{}); err != nil || time.Since(start) != control.PauseDelay {
			t.Errorf("pauseAll returned %v after %v, want nil after %v", err, time.Since(start), control.PauseDelay)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := o.pauseAll(ctx, 0, operator.PauseAllOptions{}); err == nil || !strings.Contains(err.Error(), "the pause is stored") {
			t.Errorf("interrupted: %v", err)
		}
	})
}

// A backend that cannot pause reports that once.
func TestPauseUnsupported(t *testing.T) {
	o, _, _ := newTestOperator(t, cmdtest.FourVerbs{Store: cmdtest.NewHistory(t, store.KindLease).Store})
	err := o.pause(t.Context(), []string{"a", "b"}, 0)
	if err == nil || strings.Count(err.Error(), "not supported") != 1 {
		t.Errorf(`err = %v, want "not supported" once`, err)
	}
}

// On a terminal, nothing changes without confirmation, and Ctrl-C declines.
func TestConfirmationPrompt(t *testing.T) {
	before := output.IsTerminal
	defer func() { output.IsTerminal = before }()

	for _, c := range []struct {
		terminal, yes    bool
		answer           string
		agreed, prompted bool
	}{
		{terminal: true, answer: "y\n", agreed: true, prompted: true},
		{terminal: true, answer: " YES \n", agreed: true, prompted: true},
		{terminal: true, answer: "\n", prompted: true},
		{terminal: true, answer: "no\n", prompted: true},
		{terminal: true, answer: "", prompted: true},
		{terminal: true, yes: true, agreed: true},
		{terminal: false, agreed: true},
	} {
		output.IsTerminal = func(io.Reader) bool { return c.terminal }
		cmd := ResumeCommand()
		cmd.SetContext(t.Context())
		var errs strings.Builder
		cmd.SetErr(&errs)
		cmd.SetIn(strings.NewReader(c.answer))

		o := &invocation{cmd: cmd, yes: c.yes}
		if err := o.confirm("Sure?"); (err == nil) != c.agreed {
			t.Errorf("%+v: confirm returned %v; want success: %t", c, err, c.agreed)
		}
		if prompted := errs.String() == "Sure? [y/N] "; prompted != c.prompted {
			t.Errorf("%+v: printed %q; want the prompt: %t", c, &errs, c.prompted)
		}
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	never, w := io.Pipe()
	defer w.Close()
	if err := promptYesNo(ctx, never, io.Discard, "Sure?"); err == nil {
		t.Error("an interrupt was treated as confirmation")
	}
}

func TestJobList(t *testing.T) {
	var names []string
	for i := range 7 {
		names = append(names, fmt.Sprint("j", i))
	}

	if got, want := jobList(names), "j0, j1, j2, j3, j4 and 2 more"; got != want {
		t.Errorf("the list of seven jobs is %q, want %q", got, want)
	}
	if got := jobList(slices.Clone(names[:1])); got != "j0" {
		t.Errorf("the list of one job is %q, want j0", got)
	}
}
