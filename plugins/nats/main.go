// Command nats is the plugin that stores a service's jobs in NATS JetStream. Run it from a shell to
// print its options.
package main

import (
	"github.com/anarchon-go/anarchon/plugins/nats/natsstore"
	"github.com/anarchon-go/anarchon/storekit"
)

func main() { storekit.Serve(natsstore.New) }
