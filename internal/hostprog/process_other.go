//go:build !unix

package hostprog

import "syscall"

var ownGroup *syscall.SysProcAttr
