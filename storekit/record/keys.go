package record

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Keys are human-readable and valid in every store, whether as a file name, a NATS subject or a
// primary key. They contain no upper-case letters. Dots in names are escaped, so a prefix that ends
// in a dot matches only the records of that namespace, job or slot.

const (
	formatKey = "format"
	maxName   = 100 // maximum length of an escaped name in a key
	keptName  = 66  // characters that remain of a longer name, before "==" and the hash
	slotText  = "2006-01-02.15-04-05.000"
)

// space is a namespace, escaped for use in keys.
type space string

func spaceOf(namespace string) space { return space(escape(namespace)) }

// prefix returns the key prefix of one kind of record: "job", "run", "claim" or "control".
func (s space) prefix(kind string) string { return kind + "." + string(s) + "." }

func (s space) job(name string) string { return s.prefix("job") + escape(name) }

func (s space) claim(id store.ClaimID) string { return s.prefix("claim") + id.String() }

func (s space) control(key string) string { return s.prefix("control") + escape(key) }

// runPrefix returns the key prefix of a job's ended attempts. Their keys sort oldest slot first.
func runPrefix(jobKey string) string { return "run" + strings.TrimPrefix(jobKey, "job") + "." }

func runKey(jobKey string, slot int64, attempt int) string {
	return fmt.Sprintf("%s%06d", slotPrefix(jobKey, slot), attempt)
}

// slotPrefix returns the key prefix of a slot's ended attempts.
func slotPrefix(jobKey string, slot int64) string { return runPrefix(jobKey) + slotKey(slot) + "." }

// jobOf returns the job key for a run key or run prefix. It returns any other key unchanged.
func jobOf(key string) string {
	if parts := strings.SplitN(key, ".", 4); len(parts) == 4 && parts[0] == "run" {
		namespace, name := parts[1], parts[2]
		return "job." + namespace + "." + name
	}
	return key
}

func spaceIn(jobKey string) space { return space(strings.Split(jobKey, ".")[1]) }

func isClaim(key string) bool { return strings.HasPrefix(key, "claim.") }

func slotKey(slot int64) string { return store.Time(slot).Format(slotText) }

// slotOf returns the slot part of an attempt's key, in the format of slotKey.
func slotOf(key, runPrefix string) string {
	return key[len(runPrefix):min(len(key), len(runPrefix)+len(slotText))]
}

// escape replaces each byte that is not allowed in a name by "=" and two hexadecimal digits. It
// truncates a long name and appends "==" and a hash; "==" cannot occur otherwise.
func escape(name string) string {
	var b strings.Builder
	b.Grow(len(name))
	for _, c := range []byte(name) {
		switch {
		case 'a' <= c && c <= 'z', '0' <= c && c <= '9', c == '-', c == '_', c == '/':
			b.WriteByte(c)
		default:
			fmt.Fprintf(&b, "=%02x", c)
		}
	}
	if b.Len() <= maxName {
		return b.String()
	}

	sum := sha256.Sum256([]byte(name))
	return b.String()[:keptName] + "==" + hex.EncodeToString(sum[:16])
}

// escapePrefix returns a prefix of the escaped form of every name that begins with prefix.
func escapePrefix(prefix string) string {
	escaped := escape(prefix)
	return escaped[:min(len(escaped), keptName)]
}

// isEscaped reports whether s has the length and the characters of an escaped name.
func isEscaped(s string) bool {
	return len(s) <= maxName && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789-_/=") == ""
}

// prefixRange selects the first limit keys that begin with prefix, which must end in a dot.
func prefixRange(prefix string, limit int) Range {
	return Range{From: prefix, To: prefix[:len(prefix)-1] + "/", Limit: limit} // "/" is the character after "."
}

// lastInPrefix selects the last limit keys that begin with prefix.
func lastInPrefix(prefix string, limit int) Range {
	r := prefixRange(prefix, limit)
	r.Last = true
	return r
}

// keyRange selects exactly one key.
func keyRange(key string) Range { return Range{From: key, To: keyAfter(key), Limit: 1} }

// keyAfter returns the lowest possible key above key. It relies on "-" being the lowest character in keys.
func keyAfter(key string) string { return key + "-" }

// ms is a time on the store's clock in Unix milliseconds. It is stored as RFC 3339 text.
type ms int64

func converted[To, From ~int64](all []From) []To {
	to := make([]To, len(all))
	for i, t := range all {
		to[i] = To(t)
	}
	return to
}

const msText = "2006-01-02T15:04:05.000Z"

// AppendText formats t in the layout msText. It starts from time.RFC3339 because package time
// formats that layout several times faster than any other, and records consist largely of times.
func (t ms) AppendText(b []byte) ([]byte, error) {
	at := store.Time(int64(t))
	b = at.AppendFormat(b, time.RFC3339)
	b = b[:len(b)-len("Z")]

	n := at.Nanosecond() / 1e6
	return append(b, '.', '0'+byte(n/100), '0'+byte(n/10%10), '0'+byte(n%10), 'Z'), nil
}

func (t *ms) UnmarshalText(b []byte) (err error) {
	var at time.Time
	if len(b) != len(msText) || at.UnmarshalText(b) != nil {
		at, err = time.Parse(msText, string(b))
	}
	*t = ms(at.UnixMilli())
	return err
}
