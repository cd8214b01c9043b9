package shell

import (
	"os"
	"syscall"
	"testing"
)

// startAsInit runs script under a scheduler that is process 1 of a new PID namespace.
func startAsInit(f fixture, script string) (process *os.Process, exitCode func() int) {
	cmd, err := f.startScheduler(script, &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWPID,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}},
	})
	if err != nil {
		f.Skipf("cannot create a PID namespace: %v", err)
	}

	wait := f.background(cmd.Wait)
	return cmd.Process, func() int {
		wait()
		return cmd.ProcessState.ExitCode()
	}
}

func TestInitReapsOrphansAndKeepsExitStatus(t *testing.T) {
	// Signal 0 succeeds for a zombie, so the loop ends only when the orphan has been reaped.
	_, exitCode := startAsInit(newFixture(t), `orphan=$(sleep 0.1 & echo $!)
		while kill -0 $orphan; do sleep 0.01; done; exit 7`)
	if got := exitCode(); got != 7 {
		t.Errorf("exit code %d, want 7", got)
	}
}

func TestInitForwardsSignals(t *testing.T) {
	f := newFixture(t)
	process, exitCode := startAsInit(f, stubbornScript)
	f.pid("shell") // waits until the script runs
	process.Signal(syscall.SIGTERM)
	if got, want := exitCode(), 128+int(syscall.SIGTERM); got != want {
		t.Errorf("exit code %d, want %d", got, want)
	}
}
