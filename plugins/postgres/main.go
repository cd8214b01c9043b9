// Command postgres is the plugin that stores a service's jobs in a PostgreSQL database. Run it
// without arguments to list its options.
package main

import (
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/storekit"
)

func main() { storekit.Serve(postgresstore.New) }
