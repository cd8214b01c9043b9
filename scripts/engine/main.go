// Command engine prints the address of the local container engine, for use as DOCKER_HOST. The exit
// status is 1 if no engine is reachable.
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/anarchon-go/anarchon/internal/harness/containers/engine"
)

func main() {
	host, err := engine.Host(context.Background())
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	fmt.Println(host)
}
