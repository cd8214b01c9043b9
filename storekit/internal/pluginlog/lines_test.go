package pluginlog

import (
	"slices"
	"strings"
	"testing"
)

func TestLines(t *testing.T) {
	long := strings.Repeat("a", MaxLine)
	for _, c := range []struct {
		in   string
		want []string // a truncated line ends in "+"
	}{
		{"", nil},
		{"a\nb\r\n\nc", []string{"a", "b", "c"}},
		{"x\n" + long + "more\ny\n", []string{"x", long + "+", "y"}},
		{long + long + long, []string{long + "+"}},
		{long[1:] + "é", []string{long[1:] + "+"}},
		{"\n\n", nil},
	} {
		var read, written []string
		collect := func(to *[]string) func([]byte, bool) {
			return func(line []byte, cut bool) {
				s := string(line)
				if cut {
					s += "+"
				}
				*to = append(*to, s)
			}
		}

		ReadLines(strings.NewReader(c.in), collect(&read))
		if !slices.Equal(read, c.want) {
			t.Errorf("ReadLines(%.20q): %d lines; want %d", c.in, len(read), len(c.want))
		}

		w := &LineWriter{Emit: collect(&written)}
		for part := range slices.Chunk([]byte(c.in+"\n"), 1000) {
			w.Write(part)
		}
		if !slices.Equal(written, c.want) {
			t.Errorf("LineWriter(%.20q): %d lines; want %d", c.in, len(written), len(c.want))
		}
	}
}
