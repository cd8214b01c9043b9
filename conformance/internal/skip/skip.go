// Package skip distinguishes the reasons for which the suite skips a check.
package skip

import "strings"

const notCovered = "not covered"

// NotCovered is the prefix of a reason that leaves a rule untested. Any other reason means that the
// check does not apply to the backend.
const NotCovered = notCovered + ": "

// IsNotCovered reports whether reason leaves a rule untested. The colon is optional, because a
// user's own subject may omit it.
func IsNotCovered(reason string) bool { return strings.HasPrefix(reason, notCovered) }
