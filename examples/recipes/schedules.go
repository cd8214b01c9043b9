package recipes

import (
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// once is a core.Schedule with a single slot. The time must be a whole number of milliseconds.
type once struct{ at time.Time }

var _ core.Schedule = once{}

func (o once) Next(after time.Time) time.Time {
	if o.at.After(after) {
		return o.at
	}
	return time.Time{} // no more slots
}

func (o once) Prev(at time.Time) time.Time {
	if o.at.After(at) {
		return time.Time{} // no slot yet
	}
	return o.at
}

// MinGap may return any large value, because there is no second slot.
func (once) MinGap() time.Duration { return 24 * time.Hour }

func (o once) String() string { return "once at " + o.at.UTC().Format(time.RFC3339Nano) }
