package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/anarchon-go/anarchon/internal/overview"
)

// view shows the demo: sentences as they come and, on a terminal, below them what each instance
// does now.
type view struct {
	out   io.Writer
	live  bool
	lanes []string // as they stand on the screen
}

// colours are those of sentences with these words, as a terminal numbers them.
var colours = map[string]string{"RUNS": "32", "TAKES OVER": "1;36", "kill -9": "1;31", "LOST": "1;31", "FAILED": "31", "skips": "33"}

func (v *view) say(line string) {
	for word, colour := range colours {
		if v.live && os.Getenv("NO_COLOR") == "" && strings.Contains(line, word) {
			line = "\x1b[" + colour + "m" + line + "\x1b[m"
		}
	}
	v.draw(line+"\n", v.lanes)
}

// draw writes a text where the lanes stood, and these below it. The cursor waits above them:
// Ctrl-C makes a terminal drop what it has not shown, and that must cost no sentence.
func (v *view) draw(text string, lanes []string) {
	if v.live {
		const lineUp, eraseBelow = "\x1b[A", "\r\x1b[J"
		text = eraseBelow + text
		width, _, _ := term.GetSize(int(os.Stdout.Fd()))
		for _, line := range lanes {
			text += overview.Clip(line, cmp.Or(width, 80)) + "\n" // one that wraps would not be erased
		}
		text += strings.Repeat(lineUp, len(lanes))
		v.lanes = lanes
	}
	fmt.Fprint(v.out, text)
}
