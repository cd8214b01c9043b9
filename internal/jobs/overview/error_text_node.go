package overview

import (
	"regexp"
	"strings"
)

// Node.js prints the properties of an error in braces after its last frame. An error of an HTTP client
// such as axios has a thousand lines of them, which displace the message and include the request's
// credentials.

var (
	// objectProperty matches the first line of a property whose value is an object or an array.
	objectProperty = regexp.MustCompile(`^ +\S+: .*[{\[]$`)
	// causeProperty matches the properties that hold further errors.
	causeProperty = regexp.MustCompile(`^ +\[?(?:cause|errors)\]?: `)
)

// maxObjectLines is the number of lines up to which the objects of one error count as details, and are kept.
const maxObjectLines = 30

// dropNodeObjects removes the objects from the properties of Node.js errors, if they are long. Plain
// values and the errors that caused an error remain.
func dropNodeObjects(lines []string) []string {
	var kept []string
	for len(lines) > 0 {
		line := lines[0]
		lines = lines[1:]
		kept = append(kept, line)
		if !strings.HasSuffix(line, " {") || !commonFrame.MatchString(line) {
			continue
		}

		properties := lines[:countIndented(lines, 0)]
		lines = lines[len(properties):]
		if plain := withoutObjects(properties); len(properties)-len(plain) > maxObjectLines {
			properties = plain
		}
		kept = append(kept, properties...)
	}
	return kept
}

// withoutObjects returns the lines of properties that belong to no object.
func withoutObjects(properties []string) (plain []string) {
	for i := 0; i < len(properties); i++ {
		if line := properties[i]; objectProperty.MatchString(line) && !causeProperty.MatchString(line) {
			i += countIndented(properties[i+1:], indentation(line)) + 1 // the last line closes the object
		} else {
			plain = append(plain, line)
		}
	}
	return plain
}

// countIndented returns the number of leading lines that are indented by more than depth spaces.
func countIndented(lines []string, depth int) (n int) {
	for n < len(lines) && indentation(lines[n]) > depth {
		n++
	}
	return n
}

func indentation(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }
