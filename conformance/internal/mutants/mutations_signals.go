package mutants

import (
	"os"
	"syscall"
)

// signalMutants exit on a signal that a plugin must ignore.
var signalMutants = []mutantSpec{
	{
		name:        "exits-on-sigterm",
		description: "the plugin exits on SIGTERM",
		kinds:       both,
		breaks:      "R-PROCESS-1",
		check:       "kill/signals",
		mutate:      func(r *rig) { r.exitSignal = syscall.SIGTERM },
	},
	{
		name:        "exits-on-sighup",
		description: "the plugin exits on SIGHUP",
		kinds:       lease,
		breaks:      "R-PROCESS-1",
		check:       "kill/signals",
		mutate:      func(r *rig) { r.exitSignal = syscall.SIGHUP },
	},
}

// ExitsOn is called by [inprocess.Memory].
func (p *process) ExitsOn(sig os.Signal) bool { return sig == p.rig.exitSignal }
