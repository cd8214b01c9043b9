package mysqlstore

import (
	"context"
	"fmt"
	"regexp"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/emptystore"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/backend"
	"github.com/anarchon-go/anarchon/storekit/record"
)

// open looks at the server, makes the table if it is missing, and opens a pool.
func open(ctx context.Context, cfg storekit.Config) (record.Store, store.Description, error) {
	if err := checkTable(cfg.String("table")); err != nil {
		return nil, store.Description{}, err
	}
	if _, err := servers(cfg); err != nil {
		return nil, store.Description{}, err
	}
	c := &connector{cfg: cfg}
	s, err := look(ctx, c, cfg)
	if err != nil {
		return nil, store.Description{}, explain("start", err)
	}
	c.moreSQL = s.moreSQL()
	return &table{newPool(c), quote(cfg.String("table")), s.on("wsrep_on")}, s.describe(cfg), nil
}

// look finds out what the server is, on a connection of its own.
func look(ctx context.Context, c *connector, cfg storekit.Config) (*server, error) {
	name := cfg.String("table")
	pool := newPool(c)
	defer pool.Close()
	s, err := inspect(ctx, pool, name)
	if err == nil {
		err = s.check()
	}
	if err != nil || s.engine != "" {
		return s, err
	}
	if !cfg.Bool("create") {
		empty := &emptystore.Error{
			Err:         backend.Invalid("there is no table %s in database %s; without create=false a service makes it at its first start", quote(name), quote(s.database)),
			Description: s.describe(cfg),
		}
		empty.ReadClock(func() (now int64, err error) {
			err = pool.QueryRowContext(ctx, clock).Scan(&now)
			return now, err
		})
		return nil, empty
	}
	if _, err = pool.ExecContext(ctx, tableSQL(name)); denied(err) {
		return nil, fmt.Errorf("%w; somebody who may must make the table: anarchon store setup mysql prints how", err)
	}
	return s, err
}

var tableName = regexp.MustCompile(`^[A-Za-z0-9_]{1,60}$`)

func checkTable(name string) error {
	if !tableName.MatchString(name) {
		return &store.InvalidError{Field: "table", Value: fmt.Sprintf("%.70q", name), Rule: "1 to 60 ASCII letters, digits and _"}
	}
	return nil
}

func quote(name string) string { return "`" + name + "`" }
