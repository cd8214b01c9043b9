// Package controlpage lists control records in stores that compare keys byte by byte. The cursor
// of a page is the last key of the previous page.
package controlpage

import (
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// Range returns the bounds of the keys that remain in a listing: from is inclusive, and to is
// exclusive. The caller reads the first q.Limit+1 records in the range, and then calls [Truncate].
func Range(q store.GetControlRequest) (from, to []byte) {
	// No key is empty, and UTF-8 never contains the byte 0xff.
	return []byte(max(q.Prefix, q.Page+"\x00")), []byte(q.Prefix + "\xff")
}

// Truncate sorts the records by key and keeps the first limit of them. It sets a.Next if there were
// more.
func Truncate(a *store.GetControlAnswer, limit int) {
	slices.SortFunc(a.Records, func(a, b store.ControlRecord) int { return strings.Compare(a.Key, b.Key) })
	if len(a.Records) > limit {
		a.Next = a.Records[limit-1].Key
		a.Records = a.Records[:limit]
	}
}
