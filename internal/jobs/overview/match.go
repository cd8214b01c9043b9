package overview

import (
	"slices"
	"strings"
)

// IsPattern reports whether s contains the wildcard of [Match].
func IsPattern(s string) bool { return strings.Contains(s, "*") }

// Match returns the names that pattern selects, in their original order. In a pattern, * matches
// any text, including slashes, and no other character is special. If a name equals the pattern,
// only that name is selected, because job names may contain *.
func Match(pattern string, names []string) []string {
	if slices.Contains(names, pattern) {
		return []string{pattern}
	}

	parts := strings.Split(pattern, "*")
	var matched []string
	for _, name := range names {
		if len(parts) > 1 && matchParts(parts, name) {
			matched = append(matched, name)
		}
	}
	return matched
}

// matchParts reports whether name consists of the parts in order, with any text between them. There
// must be at least two parts.
func matchParts(parts []string, name string) bool {
	rest, ok := strings.CutPrefix(name, parts[0])
	for _, part := range parts[1 : len(parts)-1] {
		if ok {
			_, rest, ok = strings.Cut(rest, part)
		}
	}
	return ok && strings.HasSuffix(rest, parts[len(parts)-1])
}
