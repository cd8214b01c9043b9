package output

import (
	"io"
	"os"

	"golang.org/x/term"
)

// IsTerminal reports whether in is a terminal. Tests replace it.
var IsTerminal = func(in io.Reader) bool {
	f, ok := in.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}
