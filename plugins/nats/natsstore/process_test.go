package natsstore

import (
	"fmt"
	"os"
	"testing"

	"go.uber.org/goleak"
)

// ignoreServerGoroutine ignores a goroutine of the embedded server that outlives the shutdown while
// a stream waits for its source.
var ignoreServerGoroutine = goleak.IgnoreAnyFunction("github.com/nats-io/nats-server/v2/server.(*stream).trySetupSourceConsumer.func3")

func TestMain(m *testing.M) {
	code := shared.Run(m)
	if code == 0 {
		if err := goleak.Find(ignoreServerGoroutine); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}
