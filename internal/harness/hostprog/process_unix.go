//go:build unix

package hostprog

import "syscall"

// ownGroup puts an instance in its own process group, so that Ctrl-C reaches only the parent, which
// then stops the instances gracefully.
var ownGroup = &syscall.SysProcAttr{Setpgid: true}
