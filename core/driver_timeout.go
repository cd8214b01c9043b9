package core

import "strings"

// timeoutDetail returns what the text of err, which matches [ErrTimeout], adds to a message such as
// "run timed out after 3s". It calls the methods of err, so the machine must not call it.
//
//	run timed out                        ""
//	run timed out (signal: terminated)   " (signal: terminated)"
//	fetch page 3: run timed out          ": fetch page 3"
func timeoutDetail(err error, text string) string {
	// Remove only the copies that come from wrapping. A further one may be in a command's output.
	copies := max(countTimeouts(err), 1) // err may match through its own method Is
	parts := strings.SplitN(text, ErrTimeout.Error(), copies+1)
	for i, beforeCopy := range parts[:len(parts)-1] {
		parts[i] = strings.TrimRight(beforeCopy, ":;, \n")
	}

	// Brackets are left empty by a format such as "fetch (%w)".
	for i := 1; i < len(parts); i++ {
		if strings.HasSuffix(parts[i-1], " (") && strings.HasPrefix(parts[i], ")") {
			parts[i-1] = strings.TrimSuffix(parts[i-1], " (")
			parts[i] = parts[i][1:]
		}
	}

	detail := strings.Join(parts, "")
	if parts[0] == "" {
		return detail // it starts with the handler's own separator
	}
	return ": " + detail
}

// countTimeouts returns how often the tree of err contains [ErrTimeout].
func countTimeouts(err error) (n int) {
	switch err := err.(type) {
	case interface{ Unwrap() error }:
		return countTimeouts(err.Unwrap())
	case interface{ Unwrap() []error }:
		for _, wrapped := range err.Unwrap() {
			n += countTimeouts(wrapped)
		}
		return n
	}

	if err == ErrTimeout {
		return 1
	}
	return 0
}
