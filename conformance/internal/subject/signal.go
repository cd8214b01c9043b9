package subject

import (
	"os"

	"github.com/anarchon-go/anarchon/internal/harness/sigstop"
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
