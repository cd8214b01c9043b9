package checks

import (
	"syscall"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// maxSignalResponse is less than the time after which the host kills a plugin that does not respond.
const maxSignalResponse = 3 * time.Second

// signalChecks tests the signals that a plugin must ignore.
var signalChecks = []kit.Check{{
	ID:       "kill/signals",
	Promises: []string{"R-PROCESS-1"},
	Says: "a plugin process receives SIGINT, SIGTERM, SIGHUP and SIGPIPE while its host holds a run: " +
		"the same process keeps running, and records the finish",
	Causes: "the signal has its default action; " +
		"the gRPC server or the store's client library installs a handler that shuts down",
	Needs: kit.NeedKill,
	Do: func(r *kit.Run) {
		c := r.OpenOwn("signalled")
		g := c.Win(r.Ask(r.Job("j"), 0, "a"))

		for _, sig := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE} {
			running := r.Signal(c, sig)
			r.Sleep(r.Lease() / 4)

			// A response shows that the process has run since the signal. The error is ignored,
			// because an exit is the better diagnosis.
			called := time.Now()
			_, _ = c.TryClaim(g.Req)
			took := time.Since(called)

			switch {
			case running():
			case took > maxSignalResponse:
				r.Inconclusive("the plugin's process exited after signal %d (%v), "+
					"but a call took %v, so the host may have killed the process as unresponsive",
					sig, sig, kit.Wait(took))
			default:
				r.Fatalf("the plugin must ignore signal %d (%v), but its process exited", sig, sig)
			}
		}

		c.Record(g, store.OutcomeSuccess, "")
	},
}}
