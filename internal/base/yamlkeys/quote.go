package yamlkeys

import (
	"fmt"
	"strconv"
	"strings"
)

// Quote quotes a key or a value for an error message. It quotes only the start of a long text.
func Quote(text string) string {
	const maxQuoted = 80
	if len(text) <= maxQuoted {
		return strconv.Quote(text)
	}
	return fmt.Sprintf("%q… (%d bytes)", strings.ToValidUTF8(text[:maxQuoted], ""), len(text))
}
