package screen

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/textutil"
	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// Progress describes what a command is doing.
type Progress struct {
	Text        string    // a phrase that can follow "still", such as "running the checks"
	Done, Total int       // steps; Total is 0 if the work has none
	Until       time.Time // when the work is expected to end; zero if unknown
	Deadline    time.Time // when the command stops waiting; zero if it has no limit
}

// progressLine is the state of a screen's progress.
type progressLine struct {
	Progress
	since    time.Time      // when Until was last changed
	reminder *wait.Reminder // shows the progress; nil while there is none
	isDrawn  bool
}

const (
	redrawInterval = 200 * time.Millisecond

	// eraseRest erases the rest of the row, and the rows below, into which a narrowed window folds the
	// line. The row is erased first, because tmux would copy the screen's top row into its history.
	eraseRest = "\x1b[K\x1b[J"
)

// SetProgress replaces the progress. A terminal shows it as one line, while the command is in the
// foreground. In a pipe or in CI it is printed only after a long silence.
func (s *Screen) SetProgress(p Progress) {
	s.mu.Lock()
	defer s.mu.Unlock()
	line := &s.progress
	if !p.Until.Equal(line.Until) {
		line.since = time.Now()
	}
	line.Progress = p

	switch {
	case line.reminder != nil:
	case s.isLive:
		line.reminder = wait.Remind(redrawInterval, s.drawProgress)
	default:
		line.reminder = wait.Remind(wait.MaxSilence, s.printProgress)
	}
}

// Logf prints a line of progress on standard error, unless the screen redraws its own.
func (s *Screen) Logf(format string, args ...any) {
	if !s.isLive {
		fmt.Fprintf(s.Err, format+"\n", args...)
	}
}

// EndProgress removes the progress.
func (s *Screen) EndProgress() {
	s.mu.Lock()
	reminder := s.progress.reminder
	s.mu.Unlock()
	if reminder == nil {
		return
	}
	reminder.Stop() // waits for a call that needs the mutex

	s.mu.Lock()
	defer s.mu.Unlock()
	s.interruptProgress()
	s.progress = progressLine{}
}

// interruptProgress makes room for other output. The caller must hold s.mu.
func (s *Screen) interruptProgress() {
	line := &s.progress
	if line.isDrawn && !isInBackground(s.Err.fd) {
		io.WriteString(s.Err.to, "\r"+eraseRest)
	}
	line.isDrawn = false

	if line.reminder != nil {
		line.reminder.Postpone()
	}
}

// drawProgress leaves the cursor at the start of the line, so that text which bypasses the screen,
// such as a plugin's log, overwrites the line.
func (s *Screen) drawProgress() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if isInBackground(s.Err.fd) { // the row holds the shell's prompt
		s.progress.isDrawn = false
		return
	}

	s.progress.isDrawn = true
	io.WriteString(s.Err.to, "\r"+s.progress.format(s.Err.width()-1)+eraseRest+"\r") // a full row would wrap
}

func (s *Screen) printProgress() {
	s.mu.Lock()
	text := "still " + textutil.Sanitize(s.progress.Text) + s.progress.remaining()
	s.mu.Unlock()
	fmt.Fprintln(s.Err, text)
}

// remaining returns the clause that says how much of the work remains, or "" if that is unknown.
func (p Progress) remaining() string {
	left := func(end time.Time) string {
		return store.FormatDuration((time.Until(end) + time.Second - 1).Truncate(time.Second)) + " left"
	}

	switch {
	case time.Until(p.Until) > 0:
		return "; " + left(p.Until)
	case time.Until(p.Deadline) > 0:
		return "; at most " + left(p.Deadline)
	case p.Total > 0:
		return fmt.Sprintf("; %d of %d done", p.Done, p.Total)
	}
	return " …"
}

// format returns the line in at most width columns. It shortens the bar first, and then the text.
func (p progressLine) format(width int) string {
	const minBar, maxBar = 5, 20
	remaining := p.remaining()
	text := truncate(textutil.Sanitize(p.Text), width-textutil.Columns(remaining)) + remaining

	done := -1.0
	if time.Until(p.Until) > 0 {
		done = float64(time.Since(p.since)) / float64(p.Until.Sub(p.since))
	} else if p.Total > 0 {
		done = float64(p.Done) / float64(p.Total)
	}

	size := min(maxBar, width-textutil.Columns(text)-len("[] "))
	if done < 0 || size < minBar {
		return truncate(text, width)
	}
	filled := min(size, int(done*float64(size)))
	return "[" + strings.Repeat(full, filled) + strings.Repeat(empty, size-filled) + "] " + text
}
