package subject

import (
	"cmp"
	"sync"

	"github.com/anarchon-go/anarchon/internal/stores/transient"
	"github.com/anarchon-go/anarchon/storekit"
)

// crashWatcher records a crash or hang of one client's plugin. The responses may not reveal it,
// because the host restarts the plugin and repeats the calls that are safe to repeat.
//
// These exits are ignored:
//   - A shutdown. The host emits no Down once Close has begun.
//   - A failed start. Its Down has no PID.
//   - SIGKILL from elsewhere, as on a machine that is out of memory.
//   - A kill by the host of a process that is unreachable, or that a check has frozen.
//   - A kill by a check. It is recognized by the PID, because Windows reports it as "exit status 1".
type crashWatcher struct {
	mu        sync.Mutex
	killedPID int   // the process that a check has killed, or 0
	frozenPID int   // the process that a check has frozen, or 0
	hungPID   int   // the process that last missed a health check, or 0
	crash     error // the first crash since the last call of take
	hang      error // the first hang since the last call of take
}

// newCrashWatcher returns a watcher that Complaints checks.
func (p *Plugin) newCrashWatcher() *crashWatcher {
	p.mu.Lock()
	defer p.mu.Unlock()

	w := new(crashWatcher)
	p.crashWatchers = append(p.crashWatchers, w)
	return w
}

// expectKill must be called before a check kills the process.
func (w *crashWatcher) expectKill(pid int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.killedPID = pid
}

// expectHang must be called before a check freezes the process.
func (w *crashWatcher) expectHang(pid int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.frozenPID = pid
}

func (w *crashWatcher) recordEvent(e storekit.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()

	switch e := e.(type) {
	case storekit.Hung:
		w.hungPID = e.PID
	case storekit.Down:
		switch {
		case e.PID == 0 || e.PID == w.killedPID:
		case transient.Crashed(e.Err):
			w.crash = cmp.Or(w.crash, e.Err)
		case e.PID == w.hungPID && e.PID != w.frozenPID:
			w.hang = cmp.Or(w.hang, e.Err)
		}
	}
}

// take returns the recorded crash, or else the hang, or nil. It clears both.
func (w *crashWatcher) take() error {
	w.mu.Lock()
	defer w.mu.Unlock()

	crash := cmp.Or(w.crash, w.hang)
	w.crash = nil
	w.hang = nil
	return crash
}

// TakeCrash is called by package kit at the end of each check that used the process.
func (p process) TakeCrash() error { return p.crashes.take() }
