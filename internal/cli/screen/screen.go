// Package screen lays out the reports and the progress of long commands for a terminal.
//
// A command calls [ForReport], which replaces its standard output and standard error. On a terminal,
// whatever it then prints is wrapped, and passes above the line of progress:
//
//	warning: appendonly is no: a crash of the server loses the claims since its
//	  last snapshot, and their slots run again; first run:
//	    CONFIG SET appendonly yes
//	  then wait until INFO shows …
//	[██████████░░░░░░░░░░] observing the memory window; 41s left
//
// A line that starts with a tab is a command, and is never wrapped.
//
// [Close] erases the progress, and prints the verdict last. In a pipe or a file, text is not wrapped,
// and the only addition is a line after a long silence. Control characters are escaped everywhere.
package screen

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

// Screen coordinates the two output streams of a command. Its methods are safe for concurrent use.
type Screen struct {
	// Out and Err replace the command's standard output and standard error.
	Out, Err *Stream

	isShort bool // the report has its short form
	isLive  bool // the progress is one line that is redrawn

	mu       sync.Mutex
	progress progressLine
	verdict  string
}

// Stream is standard output or standard error.
type Stream struct {
	screen  *Screen
	to      io.Writer
	fd      int    // -1 unless the stream is a terminal
	wraps   bool   // text is laid out for the terminal
	pending string // the start of a line that is waiting for its end, if wraps is set
}

// For returns the screen of a command that only shows progress. The first call creates it.
func For(cmd *cobra.Command) *Screen {
	if attached, ok := cmd.ErrOrStderr().(*Stream); ok {
		return attached.screen
	}

	s := new(Screen)
	s.Out = &Stream{screen: s, to: Unguarded(cmd.OutOrStdout()), fd: terminalOf(cmd.OutOrStdout())}
	s.Err = &Stream{screen: s, to: Unguarded(cmd.ErrOrStderr()), fd: terminalOf(cmd.ErrOrStderr())}

	// If only standard error is a terminal, a program such as tee may write to that terminal too.
	s.isLive = s.Out.fd >= 0 && s.Err.fd >= 0 && canErase()

	cmd.Root().SetOut(s.Out)
	cmd.Root().SetErr(s.Err)
	return s
}

// AddVerboseFlag adds the flag that [ForReport] reads.
func AddVerboseFlag(cmd *cobra.Command) {
	cmd.Flags().BoolP("verbose", "v", false, "on a terminal, print the complete report, as in a pipe")
}

// ForReport is like [For], but also lays out the command's text, unless it prints JSON. Call it
// before the command prints anything.
func ForReport(cmd *cobra.Command) *Screen {
	s := For(cmd)
	asJSON, _ := cmd.Flags().GetBool("json") // false if the command has no such flag
	isVerbose, _ := cmd.Flags().GetBool("verbose")

	s.Out.wraps = s.Out.fd >= 0 && !asJSON
	s.Err.wraps = s.Out.wraps && s.Err.fd >= 0
	s.isShort = s.Out.wraps && !isVerbose
	s.isLive = s.isLive && s.isShort
	return s
}

// terminalOf returns the descriptor of the terminal that w writes to, or -1.
func terminalOf(w io.Writer) int {
	if wrapper, ok := w.(interface{ Unwrap() io.Writer }); ok {
		w = wrapper.Unwrap()
	}
	if f, ok := w.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return int(f.Fd())
	}
	return -1
}

// IsTerminal reports whether the command's report is laid out for a terminal, in either form.
func (s *Screen) IsTerminal() bool { return s.Out.wraps }

// IsShort reports whether the command must print the short form of its report.
func (s *Screen) IsShort() bool { return s.isShort }

// Printf prints a paragraph on standard output.
func (s *Screen) Printf(format string, args ...any) { fmt.Fprintf(s.Out, format+"\n", args...) }

// SetVerdict sets the text with which the output ends on a terminal. It starts with a word such as PASS.
func (s *Screen) SetVerdict(text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.verdict = text
}

// ErrShown makes a command fail without a message.
var ErrShown = errors.New("the report shows the failure")

// Shown replaces an error that the verdict repeats with [ErrShown], if both would reach the terminal.
func (s *Screen) Shown(err error) error {
	if err != nil && s.Err.wraps {
		return ErrShown
	}
	return err
}

// Close ends the progress of cmd's screen, if it has one, and prints the verdict.
func Close(cmd *cobra.Command) {
	attached, ok := cmd.ErrOrStderr().(*Stream)
	if !ok {
		return
	}

	s := attached.screen
	s.EndProgress()
	if s.Out.wraps && s.verdict != "" {
		fmt.Fprintln(s.Out, s.verdict)
	}
}

// Write lays out the complete lines of b, if the stream wraps.
func (w *Stream) Write(b []byte) (int, error) {
	w.screen.mu.Lock()
	defer w.screen.mu.Unlock()
	if !w.wraps {
		return len(b), w.emit(textutil.EscapeControls(string(b)))
	}

	lines := strings.Split(w.pending+string(b), "\n")
	w.pending = lines[len(lines)-1]

	var text strings.Builder
	for _, line := range lines[:len(lines)-1] {
		limit := w.width()
		if !w.screen.isShort && tableRow.MatchString(line) {
			limit = max(limit, len(line)) // wrapping would mix up the columns
		}

		rows := layOut(line, limit)
		rows[0] = paint(rows[0])
		text.WriteString(strings.Join(rows, "\n") + "\n")
	}
	return len(b), w.emit(text.String())
}

// emit writes text in place of the line of progress. The caller must hold the screen's mutex.
func (w *Stream) emit(text string) error {
	w.screen.interruptProgress()
	_, err := io.WriteString(w.to, text)
	return err
}

// width returns the terminal's current number of columns.
func (w *Stream) width() int {
	columns, _, _ := term.GetSize(w.fd) // 0 or -1 if unknown
	return cmp.Or(max(columns, 0), 80)
}
