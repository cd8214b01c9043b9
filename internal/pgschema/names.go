package pgschema

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/anarchon-go/anarchon/core/store"
)

var schemaName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_-]{0,62}$`)

// CheckSchema refuses names that PostgreSQL refuses, cuts short, or that would
// have to be escaped in function bodies.
func CheckSchema(name string) error {
	if !schemaName.MatchString(name) || strings.HasPrefix(name, "pg_") {
		return &store.InvalidError{
			Field: "schema", Value: fmt.Sprintf("%.70q", name),
			Rule: "1 to 63 ASCII letters, digits, _ and -, beginning with a letter or _, and not with pg_",
		}
	}
	return nil
}

// CheckRole refuses what can't be a role's name, so that a name which the server
// would cut short grants nothing to another.
func CheckRole(role string) error {
	const longest = 63 // bytes
	if role == "" || len(role) > longest || strings.ContainsFunc(role, unicode.IsControl) || !utf8.ValidString(role) {
		return &store.InvalidError{Field: "role", Value: fmt.Sprintf("%.70q", role), Rule: "1 to 63 bytes of UTF-8 without control characters"}
	}
	return nil
}
