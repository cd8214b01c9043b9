package mutants

import (
	"os"
	"syscall"
)

// signalMutants exit on a signal that a plugin must ignore.
var signalMutants = []mutantSpec{
	{"exits-on-sigterm", "the plugin exits on SIGTERM", both, "R-PROCESS-1", "kill/signals",
		func(r *rig) { r.exitSignal = syscall.SIGTERM }},
	{"exits-on-sighup", "the plugin exits on SIGHUP", lease, "R-PROCESS-1", "kill/signals",
		func(r *rig) { r.exitSignal = syscall.SIGHUP }},
}

// ExitsOn is called by [subject.Memory].
func (p *process) ExitsOn(sig os.Signal) bool { return sig == p.rig.exitSignal }
