package rabbitmqstore

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
)

// queuePrefix starts the name of every log. Operators refer to it in permissions and policies.
const queuePrefix = "anarchon."

// maxEscaped keeps the name below the 255 bytes that AMQP allows.
const maxEscaped = 200

// LogName returns the name of the queue that holds a namespace's log. Bytes other than ASCII
// letters, digits, '-' and '_' are written as =XX, so that the name is easy to use in tools and
// regular expressions. A name that would be too long is hashed instead, with a different prefix to
// prevent collisions.
func LogName(namespace string) string {
	var b strings.Builder
	for i := range len(namespace) {
		switch c := namespace[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == '-', c == '_':
			b.WriteByte(c)
		default:
			fmt.Fprintf(&b, "=%02X", c)
		}
	}

	if b.Len() <= maxEscaped {
		return queuePrefix + "log." + b.String()
	}
	sum := sha256.Sum256([]byte(namespace))
	return queuePrefix + "hashed-log." + hex.EncodeToString(sum[:])
}
