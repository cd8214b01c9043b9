package hostprog

import (
	"fmt"
	"time"
)

// Series is a fixed-interval schedule with an explicit first slot, so that a test knows the slots
// before it starts the instances.
type Series struct {
	First int64         // Unix milliseconds
	Every time.Duration // at least a millisecond
	Count int           // number of slots; 0 means unlimited
}

func (s Series) slot(n int64) time.Time {
	if n < 0 || (s.Count > 0 && n >= int64(s.Count)) {
		return time.Time{}
	}
	return time.UnixMilli(s.First + n*s.Every.Milliseconds()).UTC()
}

// slotsThrough returns the number of slots at or before at.
func (s Series) slotsThrough(at time.Time) int64 {
	if at.UnixMilli() < s.First {
		return 0
	}

	n := (at.UnixMilli()-s.First)/s.Every.Milliseconds() + 1
	if s.Count > 0 {
		n = min(n, int64(s.Count))
	}
	return n
}

func (s Series) Next(after time.Time) time.Time { return s.slot(s.slotsThrough(after)) }
func (s Series) Prev(at time.Time) time.Time    { return s.slot(s.slotsThrough(at) - 1) }
func (s Series) MinGap() time.Duration          { return s.Every }

func (s Series) String() string {
	if s.Count == 0 {
		return fmt.Sprintf("every %v from %d on", s.Every, s.First)
	}
	return fmt.Sprintf("%d slots every %v from %d on", s.Count, s.Every, s.First)
}
