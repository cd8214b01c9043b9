//go:build unix

package hostprog

import "syscall"

// ownGroup keeps Ctrl-C from an instance: it is for its starter, who stops all in order.
var ownGroup = &syscall.SysProcAttr{Setpgid: true}
