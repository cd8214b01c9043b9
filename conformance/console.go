package conformance

import (
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// openConsole returns the logger for progress lines. Without -v, go test buffers the output of a
// test and discards it if the test passes. In that case the logger writes directly to the standard
// error of the go command, provided that goCommandOutput can open it.
func openConsole(t *testing.T) *log.Logger {
	to := os.Stdout
	if !testing.Verbose() {
		if f := goCommandOutput(); f != nil {
			t.Cleanup(func() { f.Close() })
			to = f
		}
	}
	return remindingConsole(t, to)
}

// remindingConsole returns a logger that reports after a long silence that the run continues.
func remindingConsole(t *testing.T, to io.Writer) *log.Logger {
	start := time.Now()
	reminder := wait.Remind(wait.MaxSilence, func() {
		fmt.Fprintf(to, "still running the conformance suite after %s\n", kit.Wait(time.Since(start).Round(time.Second)))
	})
	t.Cleanup(reminder.Stop)
	return log.New(remindedWriter{to: to, reminder: reminder}, "", 0)
}

// remindedWriter postpones a reminder at each write.
type remindedWriter struct {
	to       io.Writer
	reminder *wait.Reminder
}

func (w remindedWriter) Write(b []byte) (int, error) {
	w.reminder.Postpone()
	return w.to.Write(b)
}

// goCommandOutput opens the standard error of the go command that started this test. It returns nil
// unless that is a terminal or a pipe, because two writers with separate offsets would overwrite
// each other in a regular file.
func goCommandOutput() *os.File {
	proc := fmt.Sprintf("/proc/%d", os.Getppid())
	exe, err := os.Readlink(proc + "/exe")
	if err != nil || filepath.Base(exe) != "go" {
		return nil
	}

	path := proc + "/fd/2"
	st, err := os.Stat(path)
	if err != nil || st.Mode()&(os.ModeNamedPipe|os.ModeCharDevice) == 0 {
		return nil
	}

	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return nil
	}
	return f
}
