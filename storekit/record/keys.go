package record

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Keys are readable, and work in every store: as a file's name, a subject, a primary
// key. What differs differs in lower case, and no key begins with another one and a dot
// unless it belongs to it.

const (
	formatKey = "format"
	maxName   = 100 // characters of a name in a key
	slotText  = "2006-01-02.15-04-05.000"
)

// space is a namespace as keys have it.
type space string

func spaceOf(namespace string) space { return space(escape(namespace)) }

// under begins the keys of a kind of records: job, run or claim.
func (s space) under(kind string) string { return kind + "." + string(s) + "." }

func (s space) job(name string) string { return s.under("job") + escape(name) }

func (s space) claim(id store.ClaimID) string { return s.under("claim") + id.String() }

// runPrefix begins the keys of a job's attempts that are over, oldest slot first.
func runPrefix(jobKey string) string { return "run" + strings.TrimPrefix(jobKey, "job") + "." }

func runKey(jobKey string, slot int64, attempt int) string {
	return fmt.Sprintf("%s%06d", slotPrefix(jobKey, slot), attempt)
}

// slotPrefix begins the keys of a slot's attempts that are over.
func slotPrefix(jobKey string, slot int64) string { return runPrefix(jobKey) + slotKey(slot) + "." }

// jobOf returns the key of the job whose runs begin with a key; any other key as it is.
func jobOf(key string) string {
	if parts := strings.SplitN(key, ".", 4); len(parts) == 4 && parts[0] == "run" {
		return "job." + parts[1] + "." + parts[2]
	}
	return key
}

func spaceIn(jobKey string) space { return space(strings.Split(jobKey, ".")[1]) }

func isClaim(key string) bool { return strings.HasPrefix(key, "claim.") }

func slotKey(slot int64) string { return store.Time(slot).Format(slotText) }

// slotOf is the slot in the key of an attempt, as slotKey writes it.
func slotOf(key, runPrefix string) string {
	return key[len(runPrefix):min(len(key), len(runPrefix)+len(slotText))]
}

// escape writes what is not in the alphabet of keys as = and two digits, and cuts a long
// name to its beginning and a hash. Two equal signs begin the hash, and nothing else.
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
	return b.String()[:maxName-34] + "==" + hex.EncodeToString(sum[:16])
}

// under is the range of the keys that begin with a prefix, which ends in a dot.
func under(prefix string, limit int) Range {
	return Range{From: prefix, To: prefix[:len(prefix)-1] + "/", Limit: limit}
}

// lastUnder is the range of the last keys that begin with a prefix.
func lastUnder(prefix string, limit int) Range {
	r := under(prefix, limit)
	r.Last = true
	return r
}

// one is the range of one key.
func one(key string) Range { return Range{From: key, To: key + "-", Limit: 1} }

// ms is a time on the store's clock in Unix milliseconds, written as people do.
type ms int64

func converted[To, From ~int64](all []From) []To {
	to := make([]To, len(all))
	for i, t := range all {
		to[i] = To(t)
	}
	return to
}

const msText = "2006-01-02T15:04:05.000Z"

// AppendText writes msText. Package time is several times as fast with RFC 3339 as with any other
// layout, and times are much of a record.
func (t ms) AppendText(b []byte) ([]byte, error) {
	at := store.Time(int64(t))
	b, n := at.AppendFormat(b, time.RFC3339), at.Nanosecond()/1e6
	return append(b[:len(b)-1], '.', '0'+byte(n/100), '0'+byte(n/10%10), '0'+byte(n%10), 'Z'), nil
}

func (t *ms) UnmarshalText(b []byte) (err error) {
	var at time.Time
	if len(b) != len(msText) || at.UnmarshalText(b) != nil {
		at, err = time.Parse(msText, string(b))
	}
	*t = ms(at.UnixMilli())
	return err
}
