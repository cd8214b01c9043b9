package hostprog

import "syscall"

// ownGroup puts an instance in its own process group, so that Ctrl-C reaches only the parent.
var ownGroup = &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
