package screen

import (
	"os"

	"golang.org/x/sys/windows"
)

// enableEscapes makes the console of standard output interpret escape sequences, and reports whether
// it does. A legacy console rejects the mode.
func enableEscapes() bool {
	console := windows.Handle(os.Stdout.Fd())
	var mode uint32
	if err := windows.GetConsoleMode(console, &mode); err != nil {
		return false
	}

	mode |= windows.ENABLE_PROCESSED_OUTPUT | windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING
	return windows.SetConsoleMode(console, mode) == nil
}

// isInBackground returns false, because a console has no foreground process group.
func isInBackground(int) bool { return false }
