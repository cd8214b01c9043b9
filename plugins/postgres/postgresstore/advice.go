package postgresstore

import (
	"regexp"
	"slices"
	"strings"
)

var (
	quotedName = regexp.MustCompile(`(?:"[^"]*")+`)
	plainName  = regexp.MustCompile(`^[a-z_][a-z0-9_]*$`)
)

// reservedWords are the key words that must be quoted to name a schema, a database or a role.
var reservedWords = strings.Fields(`all analyse analyze and any array as asc asymmetric authorization
	binary both case cast check collate collation column concurrently constraint create cross
	current_catalog current_date current_role current_schema current_time current_timestamp
	current_user default deferrable desc distinct do else end except false fetch for foreign freeze
	from full grant group having ilike in initially inner intersect into is isnull join lateral
	leading left like limit localtime localtimestamp natural not notnull null offset on only or order
	outer overlaps placing primary references returning right select session_user similar some
	symmetric system_user table tablesample then to trailing true union unique user using variadic
	verbose when where window with`)

// adviseSQL joins statements for an error or a warning, and removes the quotes that their names do
// not need, because package slog escapes quotes. If quotes remain, a comment refers the reader of a
// log to doctor. The statements must have no string literals.
func adviseSQL(statements ...string) string {
	sql := quotedName.ReplaceAllStringFunc(strings.Join(statements, "; "), func(quoted string) string {
		if name := quoted[1 : len(quoted)-1]; plainName.MatchString(name) && !slices.Contains(reservedWords, name) {
			return name
		}
		return quoted
	})

	if strings.Contains(sql, `"`) {
		sql += " /* if a log escaped the quotes, remove the backslashes, or copy the SQL from anarchon doctor */"
	}
	return sql
}
