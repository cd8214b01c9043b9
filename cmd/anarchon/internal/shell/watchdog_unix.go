//go:build linux || darwin

package shell

import (
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"syscall"
	"time"
)

// watchdogScript ignores signals, reports that it is ready, and terminates the session $1 when its
// input ends: it sends SIGTERM, and SIGKILL after $2 hundredths of a second. A shell needs far less
// memory than a copy of this program, and is not affected when this program is killed by name.
//
// The script follows the descendants of the shell. Signalling the group of a descendant that leads
// none has no effect. If the shell has exited, the script searches /proc for the session's other
// groups. The only program that it starts is sleep, without which it waits in a busy loop.
//
// The first line blocks until the input ends. $groups lists the process groups to terminate, and the
// functions are:
//
//   - tick sets $now, in hundredths of a second, or advances it by one sleep if there is no /proc.
//     The 1 before the fraction keeps 08 from being read as octal.
//   - collect adds the descendants of the process $1 to $groups.
//   - term sends SIGTERM to the group $1, and SIGCONT in case the group is stopped.
//   - add takes the fields of /proc/PID/stat that follow the name. It adds and terminates the
//     group $3 if the group is new and $4 is the command's session.
//
// The last two loops poll the groups until the deadline, and kill those that remain. The poll omits "--",
// because the kill of BusyBox then reports a failure, although it sends the signal.
const watchdogScript = `trap '' HUP INT QUIT TERM USR1 USR2 PIPE ALRM TSTP TTIN TTOU; echo; read -r line
tick() {
	if read -r up rest </proc/uptime; then now=$((${up%.*} * 100 + 1${up#*.})); else now=$((now + 10)); fi
}
collect() {
	for list in /proc/$1/task/*/children; do
		children=; read -r children <"$list"
		for child in $children; do groups="$groups $child"; collect "$child"; done
	done
}
term() { kill -s TERM -- "-$1"; kill -s CONT -- "-$1"; }
add() {
	case " $groups " in *" $3 "*) return; esac
	[ "$4" = "$session" ] && groups="$groups $3" && term "$3"
}
session=$1 groups=$1 now=0 search=
tick; deadline=$((now + $2))
if read -r self rest </proc/self/stat && [ "$self" = $$ ]; then
	if [ -d /proc/$session ]; then collect $session; else search=yes; fi
fi
for group in $groups; do term $group; done
[ "$search" ] && for file in /proc/[0-9]*/stat; do
	read -r stat <"$file" && add ${stat##*) }
	tick; [ $now -lt $deadline ] || break
done
while [ "$groups" ] && [ $now -lt $deadline ]; do
	sleep 0.1; tick; left=
	for group in $groups; do kill -0 -$group && left="$left $group"; done
	groups=$left
done
for group in $groups; do kill -s KILL -- -$group; done`

var errClosed = errors.New("the command runner is closed")

// watchdog is a process that terminates a command when the lifeline pipe is closed.
type watchdog struct {
	cmd       *exec.Cmd
	killAfter time.Duration
	died      chan struct{} // closed when the process has exited, which does not reap it
}

// startWatchdog starts a watchdog for the given session and waits until it is ready.
func startWatchdog(sessionID int, killAfter time.Duration, l *lifeline, out *output) (*watchdog, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return nil, errClosed
	}

	// The script is not an argument, because a command that searches the process list for a program
	// such as "collect" would find it.
	hundredths := strconv.FormatInt(killAfter.Milliseconds()/10, 10)
	cmd := exec.Command(systemShell, "-c", `eval "$S"`, "sh", strconv.Itoa(sessionID), hundredths)
	cmd.Env = []string{"S=" + watchdogScript}
	cmd.Stdin = l.reader
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}

	// The watchdog keeps the output pipes open, so that SIGPIPE does not interrupt a command that
	// handles SIGTERM after this process has died.
	cmd.ExtraFiles = out.copyReaders()
	for _, file := range cmd.ExtraFiles {
		defer file.Close()
	}

	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start the watchdog: %w", err)
	}

	died := make(chan struct{})
	w := &watchdog{cmd: cmd, killAfter: killAfter, died: died}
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

// stop kills and reaps the watchdog. Further calls have no effect.
func (w *watchdog) stop() {
	w.cmd.Process.Kill()
	w.cmd.Wait()
}
