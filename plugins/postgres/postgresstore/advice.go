package postgresstore

import (
	"fmt"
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

// adviseSQL rewrites statements for an error or a warning so that they have no double quotes, which
// package slog would escape. If a name needs quotes, the result is a DO block in which the server
// adds them. The statements must have no string literals.
func adviseSQL(statements ...string) string {
	var arguments []string
	sql := quotedName.ReplaceAllStringFunc(strings.Join(statements, "; "), func(quoted string) string {
		name := strings.ReplaceAll(quoted[1:len(quoted)-1], `""`, `"`)
		if plainName.MatchString(name) && !slices.Contains(reservedWords, name) {
			return name
		}
		literal := "'" + strings.ReplaceAll(name, "'", "''") + "'"
		if !slices.Contains(arguments, literal) {
			arguments = append(arguments, literal)
		}
		return fmt.Sprintf("%%%d$I", slices.Index(arguments, literal)+1)
	})
	if len(arguments) == 0 {
		return sql
	}
	return fmt.Sprintf("DO $$BEGIN EXECUTE format('%s', %s); END$$", sql, strings.Join(arguments, ", "))
}
