// Command orphan is a SQLite plugin that follows every rule except that it outlives its host. The
// suite's tests require it to fail.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

// lifeline is the environment variable that names the file descriptor on which EOF signals that the
// host has exited; see docs/backends/protocol.md.
const lifeline = "ANARCHON_LIFELINE_FD"

// orphan exits when its host requests it, but not when its host dies.
type orphan struct {
	storekit.Backend
	end *os.File // write end of a substitute lifeline
}

func (o orphan) Close(ctx context.Context) error {
	// Let the response be sent before the process exits.
	time.AfterFunc(100*time.Millisecond, func() { o.end.Close() })
	return o.Backend.Close(ctx)
}

func main() {
	r, w, err := os.Pipe()
	if err != nil {
		fmt.Fprintln(os.Stderr, "orphan:", err)
		os.Exit(1)
	}

	if os.Getenv(lifeline) != "" {
		os.Setenv(lifeline, strconv.Itoa(int(r.Fd())))
	}
	storekit.Serve(func(env storekit.Env) storekit.Backend { return orphan{sqlitestore.New(env), w} })
	r.Close() // keeps r reachable until here; otherwise its finalizer would close it
}
