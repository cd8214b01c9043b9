package mysqlstore

import (
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

func TestHolderWritesAgainAfterOutage(t *testing.T) {
	t.Parallel()
	server, err := mysql.ParseDSN(shared.URL(t))
	if err != nil {
		t.Fatal(err)
	}
	dsnOf := func(addr string) string {
		proxied := server.Clone()
		proxied.Addr = addr
		return proxied.FormatDSN()
	}

	fromDB := func(size int) backendtest.Connector {
		return func(t *testing.T, addr string) storekit.Plugin {
			db := serviceDB(t, dsnOf(addr))
			db.SetMaxOpenConns(size)
			return storekit.Plugin{InProcess: FromDB(db), Namespace: "default", Config: map[string]any{"table": freshOptions(t)["table"]}}
		}
	}

	path := backendtest.BuildPlugin(t, "mysql")
	backendtest.HolderWritesAgain(t, server.Addr, map[string]backendtest.Connector{
		"plugin": func(t *testing.T, addr string) storekit.Plugin {
			return storekit.Plugin{Path: path, Namespace: "default", Config: with(freshOptions(t), "url", dsnOf(addr))}
		},
		"unlimited pool": fromDB(0),
		"pool of 4":      fromDB(4),
	})
}
