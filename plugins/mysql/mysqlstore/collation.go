package mysqlstore

import (
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/storekit/record"
)

// Ranges compare keys byte by byte, as the column k does when it is created. But applications convert
// all their tables to a collation such as utf8mb4_unicode_ci, in which "~" sorts before "a", and
// "k < ?" then selects the wrong keys. Equality is unaffected, because keys are lower-case ASCII.
//
// A conversion can happen at any time, so every statement that reads a range also returns the
// column's collation. If the statement was built for another order, its result is discarded and
// the ranges are read again.

// keyOrder is the order in which the column k sorts.
type keyOrder int32

const (
	byteOrder keyOrder = iota
	otherOrder
)

// collationKey is the key of the result row whose data is the collation. No record has this key.
const collationKey = ""

// collationSQL returns a part of a UNION that adds the row collationKey. It reads no row of the table.
// The name is converted to ASCII, because MySQL 8.0 otherwise refuses the UNION if data is not Unicode.
func (t *table) collationSQL() string {
	return "(SELECT '', CONVERT(COLLATION(MAX(k)) USING ascii) FROM " + t.name + " WHERE FALSE)"
}

// lastOrder returns the order that the last read of a range found.
func (t *table) lastOrder() keyOrder { return keyOrder(t.order.Load()) }

// confirmOrder removes the row collationKey from result, and records the order that it shows. It
// reports whether result, which was read with a statement for the order assumed, is correct.
func (t *table) confirmOrder(result *readResult, assumed keyOrder) bool {
	i := slices.IndexFunc(result.found, func(r record.Record) bool { return r.Key == collationKey })
	if i < 0 { // the statement read only single keys
		return true
	}
	collation := string(result.found[i].Data)
	result.found = slices.Delete(result.found, i, i+1)

	actual := otherOrder
	if strings.HasSuffix(collation, "_bin") || collation == "binary" {
		actual = byteOrder
	}
	t.order.Store(int32(actual))
	return actual == byteOrder || assumed == otherOrder // a statement for otherOrder is correct in any order
}

// sortKeySQL returns an expression that sorts keys byte by byte.
func (o keyOrder) sortKeySQL() string {
	if o == byteOrder {
		return "k"
	}
	return keyBytesSQL
}

// keyBytesSQL is the key as ASCII bytes. A cast alone would return two bytes for each character in utf16.
const keyBytesSQL = "CAST(CONVERT(k USING ascii) AS BINARY)"

// rangeSQL returns the condition for the keys in r. In otherOrder, only LIKE can use the index, so
// the server reads all keys that share the range's prefix, whatever the limit.
func (o keyOrder) rangeSQL(r record.Range) (string, []any) {
	if o == byteOrder {
		return "k >= ? AND k < ?", []any{r.From, r.To}
	}

	pattern := likeEscaper.Replace(sharedPrefix(r)) + "%"
	return "k LIKE ? ESCAPE '!' AND " + keyBytesSQL + " >= ? AND " + keyBytesSQL + " < ?", []any{pattern, r.From, r.To}
}

var likeEscaper = strings.NewReplacer("!", "!!", "_", "!_", "%", "!%")

// sharedPrefix returns a prefix of all keys in r.
func sharedPrefix(r record.Range) string {
	n := 0
	for n < len(r.From) && n < len(r.To) && r.From[n] == r.To[n] {
		n++
	}

	// All keys from "run.a." to "run.a/" also share the dot, because "/" is the next character.
	if n < len(r.From) && n == len(r.To)-1 && r.From[n]+1 == r.To[n] {
		n++
	}
	return r.From[:n]
}
