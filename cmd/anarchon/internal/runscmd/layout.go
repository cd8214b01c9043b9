package runscmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/output"
)

// printTable prints t. While t is wider than the terminal, the columns with the given headings move
// below the rows.
func (o runsOptions) printTable(out io.Writer, t *output.Table, movable ...string) {
	if o.terminal != nil {
		t.Narrow(o.terminal.Fits, movable...)
	}
	t.Print(out)
}

// printParagraph prints text, whose line breaks apply only to a pipe, because a terminal wraps it.
func (o runsOptions) printParagraph(out io.Writer, text string) {
	if o.terminal != nil {
		text = strings.ReplaceAll(text, "\n", " ")
	}
	fmt.Fprintln(out, text)
}
