package democmd

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// view prints the demo's events. On a terminal it also keeps a status line for each instance below
// them.
type view struct {
	out         io.Writer
	live        bool
	statusLines []string // the status lines currently on the screen
}

// colours maps keywords to the ANSI colour of the lines that contain them.
var colours = map[string]string{"RUNS": "32", "TAKES OVER": "1;36", "kill -9": "1;31", "LOST": "1;31", "FAILED": "31", "skips": "33"}

func (v *view) printEvent(line string) {
	line = textutil.Escape(line)
	for word, colour := range colours {
		if v.live && os.Getenv("NO_COLOR") == "" && strings.Contains(line, word) {
			line = "\x1b[" + colour + "m" + line + "\x1b[m"
		}
	}
	v.draw(line+"\n", v.statusLines)
}

// draw overwrites the status lines with text and redraws them below it. It leaves the cursor above
// the status lines, because Ctrl-C makes a terminal discard pending output, and a discarded cursor
// movement must not erase an event.
func (v *view) draw(text string, statusLines []string) {
	if v.live {
		const lineUp = "\x1b[A"
		const eraseBelow = "\r\x1b[J"
		text = eraseBelow + text
		width, _, _ := term.GetSize(int(os.Stdout.Fd()))
		for _, line := range statusLines {
			text += overview.Clip(textutil.Escape(line), cmp.Or(width, 80)) + "\n" // a wrapped line would not be erased
		}
		text += strings.Repeat(lineUp, len(statusLines))
		v.statusLines = statusLines
	}
	fmt.Fprint(v.out, text)
}
