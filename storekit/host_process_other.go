//go:build !unix

package storekit

import (
	"os"
	"os/exec"
)

// processesSupported is false because this system has no lifeline or process group to end a plugin
// together with its host.
const processesSupported = false

func setProcessGroup(*exec.Cmd)    {}
func killGroup(leader *os.Process) { leader.Kill() }
