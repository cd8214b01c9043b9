// Command redis is the store plugin for Redis and Valkey. Run it directly to list its options.
package main

import (
	"github.com/anarchon-go/anarchon/plugins/redis/redisstore"
	"github.com/anarchon-go/anarchon/storekit"
)

func main() { storekit.Serve(redisstore.New) }
