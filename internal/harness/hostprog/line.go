package hostprog

import (
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// Line is one line of an instance's output. What determines which other fields are set.
type Line struct {
	At       time.Time `json:"at"`
	Instance string    `json:"instance"`
	// What is a core event such as "started", or "claim", "heartbeat", "finish", "cancelled", "returned",
	// "asked", "plugin", "ready" or "stopped".
	What     string        `json:"what"`
	Job      string        `json:"job,omitempty"`
	Slot     int64         `json:"slot,omitempty"`
	Last     int64         `json:"last,omitempty"` // the last slot of a skipped or missed range that begins at Slot
	Attempt  int           `json:"attempt,omitempty"`
	Token    int64         `json:"token,omitempty"`
	Reason   string        `json:"reason,omitempty"` // of a run, or of a skip
	Answer   string        `json:"answer,omitempty"` // the store's answer
	Holder   string        `json:"holder,omitempty"`
	Left     time.Duration `json:"left,omitempty"` // remaining lease, or the length of a clock jump, skew or stall
	Took     time.Duration `json:"took,omitempty"` // duration of a store call, which was sent at At − Took
	PID      int           `json:"pid,omitempty"`  // the plugin's process ID; 0 means that the plugin is down
	Handed   bool          `json:"handed_over,omitempty"`
	Unproven bool          `json:"unproven,omitempty"` // of an outcome; see core.Succeeded
	Error    string        `json:"error,omitempty"`
}

// ParseLine parses one line of an instance's output.
func ParseLine(b []byte) (Line, error) {
	var l Line
	if err := json.Unmarshal(b, &l); err != nil {
		return l, fmt.Errorf("an instance wrote %q: %w", b, err)
	}
	return l, nil
}

// writer writes lines; it is safe for concurrent use.
type writer struct {
	mu       sync.Mutex
	out      io.Writer
	instance string
}

func (w *writer) write(l Line) {
	w.mu.Lock()
	defer w.mu.Unlock()

	l.Instance = w.instance
	if l.At.IsZero() {
		l.At = time.Now()
	}

	// Ignore errors: the instance keeps running even if the reader has exited.
	_ = json.NewEncoder(w.out).Encode(l)
}

// writeEvent writes a Line for a core event.
func (w *writer) writeEvent(e core.Event) {
	l := Line{What: strings.ToLower(reflect.TypeOf(e).Name())}
	switch e := e.(type) {
	case core.Started:
		l.setRun(e.Run)
	case core.Succeeded:
		l.setRun(e.Run)
		l.Unproven = e.Unproven
	case core.Failed:
		l.setRun(e.Run)
		l.setError(e.Err)
		l.Unproven = e.Unproven
	case core.Interrupted:
		l.setRun(e.Run)
		l.setError(e.Err)
		l.Handed = e.HandedOver
		l.Unproven = e.Unproven
	case core.Lost:
		l.setRun(e.Run)
		l.Answer = e.During
	case core.Unconfirmed:
		l.setRun(e.Run)
		l.setError(e.Err)
	case core.Confirmed:
		l.setRun(e.Run)
	case core.Unrecorded:
		l.setRun(e.Run)
		l.setError(e.Err)
	case core.Stuck:
		l.setRun(e.Run)
	case core.Standby:
		l.What = "backup"
		l.Job = e.Job
		l.Slot = e.Slot
		l.Holder = e.Holder
		l.Left = e.Left
	case core.Skipped:
		l.Job = e.Job
		l.Slot = e.Slot
		l.Last = e.Last
		l.Reason = string(e.Reason)
		l.Holder = e.Holder
		l.setError(e.Err)
	case core.Missed:
		l.Job = e.Job
		l.Slot = e.First
		l.Last = e.Last
	case core.StoreFailed:
		l.What = "storeerror"
		l.setError(e.Err)
	case core.ScheduleBroken:
		l.Job = e.Job
		l.Error = e.Panic
	case core.Warning:
		l.Job = e.Job
		l.Error = e.Text
	case core.ClockJump:
		l.Left = e.By
	case core.ClockSkew:
		l.Left = e.By
	case core.StoreClockBack:
		l.Left = e.By
	case core.ProcessStalled:
		l.What = "paused"
		l.Left = e.For
	}

	w.write(l)
}

func (l *Line) setRun(r core.Run) {
	l.Job = r.Job
	l.Slot = r.Slot
	l.Attempt = r.Attempt
	l.Token = int64(r.Token)
	l.Reason = r.Reason.String()
}

func (l *Line) setError(err error) {
	if err != nil {
		l.Error = err.Error()
	}
}

// writePluginState writes a Line when the plugin becomes ready or goes down.
func (w *writer) writePluginState(pid int, err error) {
	l := Line{What: "plugin", PID: pid}
	l.setError(err)
	w.write(l)
}
