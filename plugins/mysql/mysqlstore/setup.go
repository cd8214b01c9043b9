package mysqlstore

import (
	"context"

	"github.com/anarchon-go/anarchon/internal/mysqlschema"
	"github.com/anarchon-go/anarchon/storekit"
)

func tableSQL(name string) string { return mysqlschema.CreateTable(name) }
func quote(name string) string    { return mysqlschema.Quote(name) }

// SetupSQL returns what makes a table for a service whose user must not, and, if a user is
// named, as 'name'@'host' or name, grants what a service needs.
func SetupSQL(table, user string) (string, error) { return mysqlschema.Script(table, user) }

// GrantSQL grants what a service needs of the table, and no more.
func GrantSQL(table, user string) string { return mysqlschema.Grant(table, user) }

// Setup makes the table, as the user of the configuration, and grants another one what a
// service needs of it.
func Setup(ctx context.Context, cfg storekit.Config, user string) error {
	script, err := SetupSQL(cfg.String("table"), user)
	if err != nil {
		return err
	}
	pool := newPool(&connector{cfg: cfg})
	defer pool.Close()
	_, err = pool.ExecContext(ctx, script)
	return explain("set-up", err)
}
