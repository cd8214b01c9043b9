package upgradetest

import (
	"database/sql"
	"testing"

	_ "github.com/go-sql-driver/mysql"
)

// mysqlConfig starts a server whose table the release's plugin has created. It returns the
// configuration of a user with the privileges that the release's documentation lists.
func mysqlConfig(t *testing.T, release *version) map[string]any {
	c := start(t, mariadb)
	open(t, release.plugin(t, "mysql"), map[string]any{"url": mysqlURL("root", c)})

	admin := must(sql.Open("mysql", "root:upgrade@tcp("+c.Addr()+")/jobs"))(t)
	defer admin.Close()
	must(admin.ExecContext(t.Context(), "CREATE USER app IDENTIFIED BY 'upgrade'"))(t)
	must(admin.ExecContext(t.Context(), "GRANT SELECT, INSERT, UPDATE, DELETE ON jobs.anarchon TO app"))(t)
	return map[string]any{"url": mysqlURL("app", c)}
}
