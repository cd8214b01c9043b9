package screen

import (
	"io"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

// Guard returns a writer that escapes control characters, so that no text of a server or a plugin can
// act on a terminal. It does so in a pipe too, because a program such as tee may lead to a terminal.
// A [Screen] sends its own escape sequences past it.
func Guard(w io.Writer) io.Writer { return guard{w} }

type guard struct{ to io.Writer }

func (g guard) Write(b []byte) (int, error) {
	if _, err := io.WriteString(g.to, textutil.EscapeControls(string(b))); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Unwrap returns the writer that may be a terminal.
func (g guard) Unwrap() io.Writer {
	if wrapper, ok := g.to.(interface{ Unwrap() io.Writer }); ok {
		return wrapper.Unwrap()
	}
	return g.to
}

// Unguarded returns the writer behind a [Guard], or w if it has none.
func Unguarded(w io.Writer) io.Writer {
	if g, ok := w.(guard); ok {
		return g.to
	}
	return w
}
