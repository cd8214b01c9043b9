// Package mysqlschema holds the SQL that sets up the MySQL backend. It imports no driver, so
// that the anarchon command can print the setup script without linking one.
package mysqlschema

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// DefaultTable is the default of the option table.
const DefaultTable = "anarchon"

// CreateTable returns the statement that creates the table.
// Keys are compared byte by byte, and both columns are text that people can read.
func CreateTable(name string) string {
	return "CREATE TABLE IF NOT EXISTS " + Quote(name) + ` (
  k varchar(250) CHARACTER SET ascii COLLATE ascii_bin NOT NULL PRIMARY KEY,
  data mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL
) ENGINE = InnoDB`
}

// Script returns the SQL that creates the table and, unless user is empty, grants the user
// what a service needs.
func Script(table, user string) (string, error) {
	if err := CheckTable(table); err != nil {
		return "", err
	}
	script := CreateTable(table) + ";\n"
	if user != "" {
		script += Grant(table, user) + ";\n"
	}
	return script, nil
}

// Grant returns the statement that grants a user, written as name or name@host, what a
// service needs.
func Grant(table, user string) string {
	name, host := user, "%"
	if i := strings.LastIndexByte(user, '@'); i >= 0 {
		name, host = user[:i], user[i+1:]
	}
	literal := func(s string) string {
		return "'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(strings.Trim(s, "'`")) + "'"
	}
	return fmt.Sprintf("GRANT SELECT, INSERT, UPDATE, DELETE ON %s TO %s@%s", Quote(table), literal(name), literal(host))
}

var tableName = regexp.MustCompile(`^[A-Za-z0-9_]{1,60}$`)

// CheckTable returns an error unless name is a valid table name.
func CheckTable(name string) error {
	if !tableName.MatchString(name) {
		return &store.InvalidError{Field: "table", Value: fmt.Sprintf("%.70q", name), Rule: "1 to 60 ASCII letters, digits and _"}
	}
	return nil
}

// Quote returns a valid table name as a quoted identifier.
func Quote(name string) string { return "`" + name + "`" }
