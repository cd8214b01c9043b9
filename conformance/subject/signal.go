package subject

import (
	"os"

	"github.com/anarchon-go/anarchon/internal/sigstop"
)

// Signal implements [kit.Signaler].
func (p process) Signal(sig os.Signal) (running func() bool, err error) {
	err = p.withPID(func(pid int) error {
		running = func() bool { return p.PID() == pid && sigstop.Alive(pid) }
		proc, err := os.FindProcess(pid)
		if err != nil {
			return err
		}
		return proc.Signal(sig)
	})
	return running, err
}

// Signal implements [kit.Signaler]. The simulated process ignores the signal, unless its store has
// a method ExitsOn(os.Signal) that returns true.
func (p *memoryProcess) Signal(sig os.Signal) (running func() bool, err error) {
	if s, ok := p.store.(interface{ ExitsOn(os.Signal) bool }); ok && s.ExitsOn(sig) {
		err = p.Kill()
	}
	return func() bool { return p.life.Err() == nil }, err
}
