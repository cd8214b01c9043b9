// Command sqlite is the plugin that stores a service's jobs in a SQLite file. Run it from a shell
// to list its options.
package main

import (
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

func main() { storekit.Serve(sqlitestore.New) }
