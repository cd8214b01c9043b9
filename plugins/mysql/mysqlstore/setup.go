package mysqlstore

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/anarchon-go/anarchon/storekit"
)

// tableSQL makes the table. Keys are compared byte by byte, and both columns are text that
// people can read.
func tableSQL(name string) string {
	return "CREATE TABLE IF NOT EXISTS " + quote(name) + ` (
  k varchar(250) CHARACTER SET ascii COLLATE ascii_bin NOT NULL PRIMARY KEY,
  data mediumtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL
) ENGINE = InnoDB`
}

// SetupSQL returns what makes a table for a service whose user must not, and, if a user is
// named, as 'name'@'host' or name, grants what a service needs.
func SetupSQL(table, user string) (string, error) {
	if err := checkTable(table); err != nil {
		return "", err
	}
	script := tableSQL(table) + ";\n"
	if user != "" {
		script += GrantSQL(table, user) + ";\n"
	}
	return script, nil
}

// GrantSQL grants what a service needs of the table, and no more.
func GrantSQL(table, user string) string {
	name, host := user, "%"
	if i := strings.LastIndexByte(user, '@'); i >= 0 {
		name, host = user[:i], user[i+1:]
	}
	literal := func(s string) string {
		return "'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(strings.Trim(s, "'`")) + "'"
	}
	return fmt.Sprintf("GRANT SELECT, INSERT, UPDATE, DELETE ON %s TO %s@%s", quote(table), literal(name), literal(host))
}

// Setup makes the table, as the user of the configuration, and grants another one what a
// service needs of it.
func Setup(ctx context.Context, cfg storekit.Config, user string) error {
	script, err := SetupSQL(cfg.String("table"), user)
	if err != nil {
		return err
	}
	c := newConnector(cfg, slog.New(slog.DiscardHandler))
	defer c.stop()
	pool := newPool(c)
	defer pool.Close()
	_, err = pool.ExecContext(ctx, script)
	return explain("set-up", err)
}
