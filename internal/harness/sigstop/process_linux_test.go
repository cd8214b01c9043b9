package sigstop

import (
	"os/exec"
	"testing"
)

func TestProcessAlive(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "sleep", "3600")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	child := Identify(cmd.Process.Pid)
	if !child.Alive() {
		t.Error("Alive = false for a running process")
	}

	// Process 1 started earlier, and stands for a former owner of the child's id.
	former := Identify(1)
	former.PID = child.PID
	if former.Alive() {
		t.Error("Alive = true for a process whose id was reused")
	}

	cmd.Process.Kill()
	cmd.Wait()
	if child.Alive() {
		t.Error("Alive = true for a process that has exited")
	}
}
