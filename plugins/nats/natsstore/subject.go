package natsstore

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// escapeName replaces each byte of name for which plain is false by "=" and two hexadecimal digits.
// Different names give different results.
func escapeName(name string, plain func(c byte) bool) string {
	b := make([]byte, 0, len(name)+8)
	for i := range len(name) {
		if c := name[i]; plain(c) {
			b = append(b, c)
		} else {
			b = fmt.Appendf(b, "=%02X", c)
		}
	}
	return string(b)
}

func isLower(c byte) bool { return 'a' <= c && c <= 'z' }
func isUpper(c byte) bool { return 'A' <= c && c <= 'Z' }
func isDigit(c byte) bool { return '0' <= c && c <= '9' }

// subjectToken escapes a name for use as one token of a subject, where dots, wildcards and spaces
// are not allowed.
func subjectToken(name string) string {
	return escapeName(name, func(c byte) bool {
		isAlphanumeric := isLower(c) || isUpper(c) || isDigit(c)
		isSafePunctuation := c == '-' || c == '_' || c == '/'
		return isAlphanumeric || isSafePunctuation
	})
}

// maxStreamNamePart limits the length of an escaped namespace in a stream name, which may have 255
// bytes in total.
const maxStreamNamePart = 128

// streamNamePart escapes a namespace for use in a stream name, and hashes a long one. Upper-case
// letters are escaped because the server uses the name for a directory, and the file system may be
// case-insensitive. "_" is escaped because it separates the parts of the name.
func streamNamePart(namespace string) string {
	s := escapeName(namespace, func(c byte) bool { return isLower(c) || isDigit(c) || c == '-' })
	if len(s) <= maxStreamNamePart {
		return s
	}

	sum := sha256.Sum256([]byte(namespace))
	return "=sha256-" + hex.EncodeToString(sum[:]) // escapeName never produces "=sh"
}

// layout holds the stream names and the subject prefix of a namespace.
//
// The subject of a slot consists of root, era, job and slot. A claims stream accepts only the
// subjects of its own era. After the streams are recreated, an instance that still uses the old era
// therefore gets an error instead of a token that was already issued.
type layout struct {
	claims, history string // streams of the claims strategy
	lease           string // stream of the lease strategy
	root            string // subjectPrefix and namespace; ends in a dot
}

// era identifies one lifetime of a claims stream by its creation time in Unix microseconds. Tokens
// count up from the era, so the tokens of a later era are greater as long as fewer than a million
// claims are granted per second.
type era int64

func (e era) String() string { return strconv.FormatInt(int64(e), 10) }

// token returns the fencing token of the claim whose message has the sequence number seq.
func (e era) token(seq uint64) store.Token { return store.Token(int64(e) + int64(seq)) }

func parseEra(text string) (era, bool) {
	e, err := strconv.ParseInt(text, 10, 64)
	inRange := e > 0 && e < 1<<53
	isCanonical := err == nil && era(e).String() == text
	return era(e), inRange && isCanonical
}

// StreamNames returns the names of a namespace's claims stream and history stream.
func StreamNames(streamPrefix, namespace string) (claims, history string) {
	l := newLayout(streamPrefix, "", namespace)
	return l.claims, l.history
}

func newLayout(streamPrefix, subjectPrefix, namespace string) layout {
	name := streamPrefix + "_" + streamNamePart(namespace)
	return layout{
		claims:  name + "_claims",
		history: name + "_history",
		lease:   name + "_lease",
		root:    subjectPrefix + "." + subjectToken(namespace) + ".",
	}
}

// eraFilter returns the filter that matches the subjects of an era.
func (l *layout) eraFilter(e era) string { return l.root + e.String() + ".*.*" }

// parseEraFilter is the inverse of eraFilter.
func (l *layout) parseEraFilter(subject string) (era, bool) {
	text, hasRoot := strings.CutPrefix(subject, l.root)
	text, hasWildcards := strings.CutSuffix(text, ".*.*")
	e, isEra := parseEra(text)
	return e, hasRoot && hasWildcards && isEra
}

// allErasFilter returns the filter that matches the subjects of all eras.
func (l *layout) allErasFilter() string { return l.root + "*.*.*" }

// jobFilter returns the filter that matches a job's slots in all eras.
func (l *layout) jobFilter(name string) string { return l.root + "*." + subjectToken(name) + ".*" }

// slotSubject returns the subject of one slot.
func (l *layout) slotSubject(e era, job string, slot int64) string {
	return l.root + e.String() + "." + subjectToken(job) + "." + strconv.FormatInt(slot, 10)
}

// probeSubject returns a subject that the claims stream accepts but no job can have, because
// escapeName never produces "=pr".
func (l *layout) probeSubject(e era) string { return l.root + e.String() + ".=probe.0" }

// jobOf returns the job name in the subject of a slot. It returns false for other subjects.
func (l *layout) jobOf(subject string) (string, bool) {
	parts := strings.Split(strings.TrimPrefix(subject, l.root), ".")
	if len(parts) != 3 {
		return "", false
	}
	name, err := url.PathUnescape(strings.ReplaceAll(parts[1], "=", "%")) // inverse of escapeName
	return name, err == nil
}

// parseSubject returns the era and the slot in the subject of a slot.
func parseSubject(subject string) (e era, slot int64, ok bool) {
	parts := strings.Split(subject, ".")
	if len(parts) < 3 {
		return 0, 0, false
	}

	parts = parts[len(parts)-3:]
	eraText, slotText := parts[0], parts[2] // the job is between them
	e, ok = parseEra(eraText)
	slot, err := strconv.ParseInt(slotText, 10, 64)
	return e, slot, ok && err == nil
}
