package checks

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/anarchon-go/anarchon/conformance/internal/explorer"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// exploreChecks tests randomly generated call sequences and job names.
var exploreChecks = []kit.Check{{
	ID:       "explore/rules",
	Promises: []string{"R-CLAIM-2", "R-CLAIM-1", "R-CLAIM-7", "R-CLAIM-10", "R-OVERLAP-1", "R-TOKEN-3", "R-FINISH-1"},
	Says: "a random sequence of every operation that the backend supports, with random values in every field, " +
		"runs one call at a time: every response matches the protocol's rules",
	Causes: "a rule works in isolation but not in combination with another, or not with numbers of several digits; " +
		"see the listed calls",
	Limit: 4 * time.Minute,
	Do:    func(r *kit.Run) { explorer.Run(r) },
}, {
	ID:       "explore/names",
	Promises: []string{"R-NAME-1"},
	Says:     "sixty random sets of nearly identical job names: every name works and is a separate job",
	Causes:   "names are joined, escaped, case-folded, normalised, trimmed or truncated when a key is built",
	Limit:    4 * time.Minute,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		for set := range 60 {
			names := drawNames(r, r.Job(fmt.Sprintf("%d|", set)))
			wantSeparateJobs(r, procs, claimEach(r, procs, names))
		}
	},
}}

// randomSource is implemented by kit.Run and by test fakes.
type randomSource interface{ IntN(n int) int }

// pick returns one of the choices at random.
func pick[T any](r randomSource, choices ...T) T { return choices[r.IntN(len(choices))] }

// nameFragments are strings that some stores interpret, escape or normalise.
var nameFragments = []string{
	"a", "b", "A", "0", "00", "1", " ", "  ", "\t", "\n", "\r\n", "\x00", "\x01", "\x7f", "/", "//",
	"\\", ":", "::", ".", "..", "*", ">", "#", "%", "%2F", "%41",
	"_", "-", "$", "$JS", "{", "}", "{a}", "[", "]", "'", "''", "\"", "`", ";", "--", "+", "&", "=",
	"?", "|", ",", "~", "^", "@", "é", "e\u0301", "ß", "ss", "İ", "i", "ı",
	"Ω", "\u2126", "ﬁ", "fi", "\u200d", "\u00a0", "\ufeff", "\ufffd", "\u202e", "日本", "🙂",
	"👩\u200d👩\u200d👧", "\U0010ffff", "null", "NULL", "0x1", "1e3", "true",
}

// drawNames returns a random name and up to three names that differ from it slightly.
func drawNames(r randomSource, prefix string) (names []string) {
	pieces := make([]string, 1+r.IntN(6))
	for i := range pieces {
		pieces[i] = pick(r, nameFragments...)
	}

	if r.IntN(5) == 0 { // pad to the maximum name length
		for len(strings.Join(pieces, "")) < store.MaxNameBytes {
			pieces = append(pieces, pick(r, pieces...))
		}
	}

	const (
		duplicateFragment = iota
		deleteFragment
		replaceFragment
		changeCase
		reverseFragments
		changeCount
	)
	for n := range 4 {
		other := slices.Clone(pieces)
		i := r.IntN(len(pieces))
		change := r.IntN(changeCount)
		switch {
		case n == 0: // the first name is unchanged
		case change == duplicateFragment:
			other = slices.Insert(other, i, other[i])
		case change == deleteFragment:
			other = slices.Delete(other, i, i+1)
		case change == replaceFragment:
			other[i] = pick(r, nameFragments...)
		case change == changeCase:
			other[i] = pick(r, strings.ToUpper(other[i]), strings.ToLower(other[i]))
		case change == reverseFragments:
			slices.Reverse(other)
		}

		name := prefix + strings.Join(other, "")
		for len(name) > store.MaxNameBytes || !utf8.ValidString(name) {
			name = name[:min(len(name)-1, store.MaxNameBytes)]
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
