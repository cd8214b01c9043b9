// Command mysql is the plugin that stores a service's jobs in a MySQL or MariaDB database. Run it
// from a shell to list its options.
package main

import (
	"os"

	"github.com/anarchon-go/anarchon/plugins/mysql/mysqlstore"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/record"
)

func main() {
	if len(os.Args) > 1 && os.Args[1] == "tamper" { // the conformance suite's subcommand
		record.Serve(mysqlstore.Plugin)
		return
	}
	storekit.Serve(mysqlstore.New)
}
