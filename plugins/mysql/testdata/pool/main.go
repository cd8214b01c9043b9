// Command pool lets the conformance suite test mysqlstore.FromDB.
package main

import (
	"database/sql"

	"github.com/anarchon-go/anarchon/plugins/internal/testservice"
	"github.com/anarchon-go/anarchon/plugins/mysql/mysqlstore"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

func main() { testservice.Serve(mysqlstore.Info(), setup) }

func setup(cfg storekit.Config) (storekit.Plugin, error) {
	db, err := sql.Open("mysql", cfg.String("url"))
	if err != nil {
		return storekit.Plugin{}, backend.Invalid("url is not a DSN")
	}
	db.SetMaxOpenConns(6)
	db.SetMaxIdleConns(6)

	return storekit.Plugin{InProcess: mysqlstore.FromDB(db), Config: map[string]any{
		"table":     cfg.String("table"),
		"namespace": cfg.String("namespace"),
		"create":    cfg.Bool("create"),
	}}, nil
}
