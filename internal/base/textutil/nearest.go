package textutil

import (
	"strings"
	"unicode/utf8"
)

// NearestWord returns the known word that is closest to s, ignoring case, or "" if no word is close. On a
// tie, the first word wins.
func NearestWord(s string, known []string) string {
	if len(s) > 64 { // too long to be a typo, and expensive to compare
		return ""
	}

	maxDistance := max(2, utf8.RuneCountInString(s)/3)
	best := ""
	bestDistance := maxDistance + 1
	for _, word := range known {
		if d := distance(strings.ToLower(s), strings.ToLower(word)); d < bestDistance {
			best, bestDistance = word, d
		}
	}
	return best
}

// distance returns the number of insertions, deletions, substitutions and swaps of adjacent letters
// that turn a into b (optimal string alignment distance).
func distance(a, b string) int {
	ra, rb := []rune(a), []rune(b)

	// row[j] is the distance between ra[:i] and rb[:j]; prev and before are the rows for i-1 and i-2.
	before := make([]int, len(rb)+1)
	prev := make([]int, len(rb)+1)
	row := make([]int, len(rb)+1)
	for j := range prev {
		prev[j] = j
	}

	for i := 1; i <= len(ra); i++ {
		row[0] = i
		for j := 1; j <= len(rb); j++ {
			cost := 1
			if ra[i-1] == rb[j-1] {
				cost = 0
			}
			row[j] = min(prev[j]+1, row[j-1]+1, prev[j-1]+cost)

			isSwap := i > 1 && j > 1 && ra[i-1] == rb[j-2] && ra[i-2] == rb[j-1]
			if isSwap {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, prev, row = prev, row, before
	}
	return prev[len(rb)]
}
