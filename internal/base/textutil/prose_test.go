package textutil

import (
	"strings"
	"testing"
)

func TestWriteItem(t *testing.T) {
	const most = itemWidth - len(indent)
	almostFull := strings.Repeat("é", most-2)
	for text, want := range map[string]string{
		"":                           "  head\n",
		"one  two\nthree":            "  head\n      one two three\n",
		almostFull + " a":            "  head\n      " + almostFull + " a\n",
		almostFull + " ab c":         "  head\n      " + almostFull + "\n      ab c\n",
		almostFull + "longer a":      "  head\n      " + almostFull + "longer\n      a\n",
		"a " + almostFull + "longer": "  head\n      a\n      " + almostFull + "longer\n",
	} {
		var out strings.Builder
		WriteItem(&out, "head", text)
		if out.String() != want {
			t.Errorf("%q: got\n%s\nwant\n%s", text, &out, want)
		}
	}
}
