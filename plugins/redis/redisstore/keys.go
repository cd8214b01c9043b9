package redisstore

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
)

// keyspace names the keys of one namespace. All of them have the same hash tag:
// in a Cluster a namespace lies in one slot, so that a step may touch any of its
// keys. That is what lets one step check a claim id against all jobs, and keep
// the list of unfinished runs exact.
//
//	anarchon:{default}:meta              hash: format, strategy, memory
//	anarchon:{default}:open              lease: hash, claim id of each unfinished run -> job
//	anarchon:{default}:job:reports       hash: state of a job
//	anarchon:{default}:history:reports   lease: sorted set of ended runs
//	anarchon:{default}:runs:reports      claim-only: hash of runs
//	anarchon:{default}:order:reports     claim-only: list or stream of slots
type keyspace string

// KeyPrefix is how the keys of a namespace begin.
func KeyPrefix(namespace string) string { return string(newKeyspace(namespace)) }

func newKeyspace(namespace string) keyspace {
	return keyspace("anarchon:{" + escape(namespace, plainInKey) + "}:")
}

func (k keyspace) meta() string { return string(k) + "meta" }
func (k keyspace) open() string { return string(k) + "open" }

// leaseKeys are the keys of a job, by its escaped name, in the order of
// lua/lease.lua.
func (k keyspace) leaseKeys(job string) [jobKeys]string {
	return [jobKeys]string{string(k) + "job:" + job, string(k) + "history:" + job, k.open()}
}

// takenKeys are those of lua/taken.lua.
func (k keyspace) takenKeys(job string) [jobKeys]string {
	return [jobKeys]string{string(k) + "job:" + job, string(k) + "runs:" + job, string(k) + "order:" + job}
}

// plainInKey are the bytes of a name that stand for themselves in a key: no
// colon or brace, so that keys are unambiguous and the hash tag whole, and
// nothing that a key pattern would take for more than itself. It is for bytes
// below 0x80; UTF-8 stays readable.
func plainInKey(c byte) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.IndexByte("-_./@+=,~", c) >= 0
}

// plainInWord are the bytes that stand for themselves in a word of a record.
func plainInWord(c byte) bool { return c > ' ' && c != '%' && c != 0x7f }

// escape writes every byte that is not plain as % and two hexadecimal digits, so
// that different texts stay different.
func escape(s string, plain func(byte) bool) string {
	n := 0
	for i := range len(s) {
		if c := s[i]; c < 0x80 && !plain(c) {
			n++
		}
	}
	if n == 0 {
		return s
	}
	const hex = "0123456789ABCDEF"
	b := make([]byte, 0, len(s)+2*n)
	for i := range len(s) {
		if c := s[i]; c < 0x80 && !plain(c) {
			b = append(b, '%', hex[c>>4], hex[c&15])
		} else {
			b = append(b, c)
		}
	}
	return string(b)
}

// unescape is the inverse of escape, whatever was plain.
func unescape(s string) (string, error) {
	if strings.IndexByte(s, '%') < 0 {
		return s, nil
	}
	if bad := noEscape.FindString(s); bad != "" {
		return "", fmt.Errorf("%.60q has %q, which is no escape", s, bad)
	}
	return url.PathUnescape(s)
}

// noEscape finds small letters, which a URL may have there and escape never writes.
var noEscape = regexp.MustCompile(`%.?[a-z]`)
