package process

import (
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/windows"
)

// Supported reports whether plugins can run as processes on this system.
const Supported = true

// goPluginNetwork is the network on which go-plugin listens on this system.
const goPluginNetwork = "tcp"

// Descriptor is the type of the number in [EnvLifeline].
type Descriptor = syscall.Handle

// detach gives the plugin no console, so that Ctrl-C and closing the window reach only the host.
// It returns the handle by which the plugin finds lifeline.
func detach(cmd *exec.Cmd, lifeline *os.File) Descriptor {
	handle := Descriptor(lifeline.Fd())
	cmd.SysProcAttr = &syscall.SysProcAttr{
		CreationFlags:              windows.DETACHED_PROCESS,
		AdditionalInheritedHandles: []Descriptor{handle},
	}
	return handle
}

// killGroup kills only the plugin, because Windows cannot kill a process group. The status is
// then "exit status 1", so a kill cannot be distinguished from a crash.
func killGroup(leader *os.Process) { leader.Kill() }
