package testlog

import (
	"fmt"
	"strings"
)

// FirstDifference describes the first line in which two texts differ, with the lines around it.
func FirstDifference(want, got string) string {
	w := strings.Split(want, "\n")
	g := strings.Split(got, "\n")
	for i := range max(len(w), len(g)) {
		var a, b string
		if i < len(w) {
			a = w[i]
		}
		if i < len(g) {
			b = g[i]
		}
		if a != b {
			from := max(0, i-5)
			before := strings.Join(w[min(from, len(w)):min(i, len(w))], "\n   ")
			after := strings.Join(g[min(i+1, len(g)):min(i+6, len(g))], "\n     ")
			return fmt.Sprintf("line %d:\n   %s\nwant %s\ngot  %s\n     %s", i+1, before, a, b, after)
		}
	}
	return "no difference"
}
