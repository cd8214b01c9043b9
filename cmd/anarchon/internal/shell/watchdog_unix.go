//go:build linux || darwin

package shell

import (
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"syscall"
)

// watchdogScript ignores the signals that may be sent to its group, reports that it is ready, and
// kills the group when its input ends. A shell needs far less memory than a copy of this program,
// and is not affected when this program is killed by name.
//
// Like [subgroups], the script follows the descendants of the shell, whose id is $1. Killing the
// group of a descendant that leads none has no effect. The last line covers a shell whose kill
// stops at the first such group. The script uses only built-in commands.
const watchdogScript = `trap '' HUP INT QUIT TERM USR1 USR2 PIPE ALRM TSTP TTIN TTOU; echo; read -r line
collect() {
	for list in /proc/$1/task/*/children; do
		children=; read -r children <"$list"
		for child in $children; do groups="$groups -$child"; collect "$child"; done
	done
}
read -r self rest </proc/self/stat && [ "$self" = $$ ] && collect "$1"
kill -s KILL -- $groups 0
kill -s KILL 0`

// watchdog is a process that kills its process group when the lifeline pipe is closed.
type watchdog struct {
	cmd  *exec.Cmd
	died chan struct{} // closed when the process has exited, which does not reap it
}

// startWatchdog starts a watchdog in the given process group and waits until it is ready.
func startWatchdog(groupID int, l *lifeline) (*watchdog, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return nil, errors.New("the command runner is closed")
	}
	cmd := exec.Command(systemShell, "-c", watchdogScript, "watchdog", strconv.Itoa(groupID))
	cmd.Env = []string{}
	cmd.Stdin = l.reader
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: groupID}
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start the watchdog: %w", err)
	}
	died := make(chan struct{})
	w := &watchdog{cmd: cmd, died: died}
	if _, err := stdout.Read(make([]byte, 1)); err != nil {
		w.stop()
		return nil, fmt.Errorf("the watchdog exited at startup: %v", cmd.ProcessState)
	}
	go func() {
		io.Copy(io.Discard, stdout)
		close(died)
	}()
	return w, nil
}

// stop kills and reaps the watchdog.
func (w *watchdog) stop() {
	w.cmd.Process.Kill()
	w.cmd.Wait()
}
