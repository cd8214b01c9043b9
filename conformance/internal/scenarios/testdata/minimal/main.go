// Command minimal is a correct lease backend without the optional capabilities.
package main

import (
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

func main() {
	storekit.Serve(func(env storekit.Env) storekit.Backend {
		return struct{ storekit.Backend }{sqlitestore.New(env)}
	})
}
