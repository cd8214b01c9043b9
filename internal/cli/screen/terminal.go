package screen

import (
	"os"
	"slices"
)

// CanRedraw reports whether standard output is a terminal on which the command may now overwrite
// its own lines.
func CanRedraw() bool {
	fd := terminalOf(os.Stdout)
	return fd >= 0 && canErase() && !isInBackground(fd)
}

// hasEscapes reports whether the terminal of standard output interprets escape sequences.
func hasEscapes() bool { return os.Getenv("TERM") != "dumb" && enableEscapes() }

// canErase reports whether a line disappears from the terminal when it is erased. The
// pseudo-terminal of a CI system feeds a log, which keeps every version of the line.
func canErase() bool {
	isInCI := !slices.Contains([]string{"", "0", "false"}, os.Getenv("CI"))
	return !isInCI && hasEscapes()
}
