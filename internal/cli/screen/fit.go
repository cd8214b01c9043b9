package screen

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

// Fit makes cmd call [ForReport] before it can print anything, so that errors about its flags and
// arguments are laid out too. cmd.Args must already be set.
func Fit(cmd *cobra.Command) {
	validate := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		ForReport(cmd)
		return validate(cmd, args)
	}

	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		ForReport(cmd)
		if !cmd.HasParent() {
			return err
		}
		return cmd.Parent().FlagErrorFunc()(cmd, err)
	})
}

// Fits reports whether line is no wider than the terminal of standard output.
func (s *Screen) Fits(line string) bool { return textutil.Columns(line) <= s.Out.width() }

// ShowPrompt prints the unfinished line that a wrapping stream holds back, and leaves room for the answer.
func (w *Stream) ShowPrompt() {
	w.screen.mu.Lock()
	defer w.screen.mu.Unlock()
	if w.pending == "" {
		return
	}

	rows := layOut(w.pending, w.width()-len(" yes"))
	w.pending = ""
	w.emit(strings.Join(rows, "\n") + " ")
}
