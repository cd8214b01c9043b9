package checks

import (
	"slices"
	"testing"
)

// always is a source of random numbers that returns its own value, or the greatest allowed one.
type always int

func (a always) IntN(n int) int { return min(int(a), n-1) }

// drawNames returns a name and a variant that differs by one edit.
func TestDrawNames(t *testing.T) {
	if got := drawNames(always(1), "|"); !slices.Equal(got, []string{"|bb", "|b"}) {
		t.Errorf("drawNames = %q, want |bb and |b", got)
	}
}
