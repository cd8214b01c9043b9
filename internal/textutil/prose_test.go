package textutil

import (
	"strings"
	"testing"
)

func TestWriteItem(t *testing.T) {
	const most = width - len(indent)
	full := strings.Repeat("é", most-2)
	for text, want := range map[string]string{
		"":                     "  head\n",
		"one  two\nthree":      "  head\n      one two three\n",
		full + " a":            "  head\n      " + full + " a\n",
		full + " ab c":         "  head\n      " + full + "\n      ab c\n",
		full + "longer a":      "  head\n      " + full + "longer\n      a\n",
		"a " + full + "longer": "  head\n      a\n      " + full + "longer\n",
	} {
		var out strings.Builder
		WriteItem(&out, "head", text)
		if out.String() != want {
			t.Errorf("%q: got\n%s\nwant\n%s", text, &out, want)
		}
	}
}
