// Command baseline is the service of package footprint without a scheduler.
package main

import (
	"context"

	"github.com/anarchon-go/anarchon/bench/footprint"
)

func main() {
	footprint.New(context.Background()).Serve()
}
