package storekit

import (
	"fmt"
	"time"
)

// State is the lifecycle state of a plugin.
type State int

const (
	// StateIdle is the zero value. A [Client] has left this state before [Open] returns.
	StateIdle State = iota
	// StateStarting means that the process is being launched and configured. Calls wait for it
	// until their deadline.
	StateStarting
	// StateReady means that the plugin is serving calls.
	StateReady
	// StateBackoff means that the plugin exited or failed to start, and will be restarted after a
	// delay. Calls wait for it until their deadline.
	StateBackoff
	// StateBroken means that the plugin has failed at least five times in a row. Running for ten
	// seconds resets the count. The plugin is still restarted, with delays of up to 30 s, but
	// between restarts calls fail immediately with [ErrCrashLoop] and the plugin's last output.
	// A start that finds the store unavailable does not count: it leads to [StateBackoff], and is
	// repeated within 5 s.
	StateBroken
	// StateClosed means that [Client.Close] was called or [Open] failed.
	StateClosed
)

var stateNames = []string{"idle", "starting", "ready", "backoff", "broken", "closed"}

// String returns the state's name in lower case.
func (s State) String() string {
	if s < 0 || int(s) >= len(stateNames) {
		return fmt.Sprintf("state(%d)", int(s))
	}
	return stateNames[s]
}

// Event is a change in a plugin's lifecycle: [Starting], [Ready], [Hung], [Down], [LinesDropped],
// [Closed] or [EventsDropped]. Use a type switch. Later versions may add types.
type Event interface{ event() }

// Starting reports that a plugin process is being started. The state is [StateStarting].
type Starting struct {
	At       time.Time
	Failures int // consecutive early exits and failed starts before this start
}

// Ready reports that the plugin is serving calls. The state is [StateReady].
type Ready struct {
	At      time.Time
	PID     int
	Version string        // of the plugin
	Took    time.Duration // time spent on launch, handshake and configuration
}

// Hung reports that the plugin did not respond to a health check and is being killed. [Down]
// follows.
type Hung struct {
	At     time.Time
	PID    int
	Silent time.Duration // how long the host waited for the response
}

// Down reports that the plugin exited or failed to start, and will be restarted after a delay. The
// state is [StateBackoff] or [StateBroken].
type Down struct {
	At       time.Time
	PID      int           // 0 if the plugin failed to start
	Ran      time.Duration // how long the plugin was ready
	Err      error         // how the plugin exited, with its last output
	Failures int           // consecutive failures, including this one
	Pause    time.Duration // delay before the restart
	Broken   bool          // the state is [StateBroken], so calls fail immediately
}

// LinesDropped reports that lines of the plugin's output were dropped because of the rate limit or
// a slow logger.
type LinesDropped struct {
	At    time.Time
	Lines int
}

// Closed reports that the plugin has stopped permanently. It is the last event.
type Closed struct {
	At  time.Time
	Err error // the error returned by [Client.Close] or by a failed [Open]
}

// EventsDropped reports that events were dropped because [Plugin.OnEvent] was too slow.
type EventsDropped struct {
	At    time.Time
	Count int
}

func (Starting) event()      {}
func (Ready) event()         {}
func (Hung) event()          {}
func (Down) event()          {}
func (LinesDropped) event()  {}
func (Closed) event()        {}
func (EventsDropped) event() {}
