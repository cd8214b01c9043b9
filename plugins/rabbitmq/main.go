// Command rabbitmq is the store plugin for RabbitMQ streams. Run it directly to list its options.
package main

import (
	"github.com/anarchon-go/anarchon/plugins/rabbitmq/rabbitmqstore"
	"github.com/anarchon-go/anarchon/storekit"
)

func main() { storekit.Serve(rabbitmqstore.New) }
