package monitor

import (
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/kernel"
	"github.com/anarchon-go/anarchon/core/store"
)

// SkewBound is the largest skew that is not reported.
const SkewBound = time.Second

// Skew tracks the difference between the store's clock and the local clock. The caller only reads
// its fields.
type Skew struct {
	Offset   time.Duration // store clock − local clock, the smallest magnitude that is certain
	Err      ClockError    // nonzero while the skew is so large that the store rejects claims
	reported skewLevel
}

type skewLevel uint8

const (
	skewNone skewLevel = iota
	skewSmall
	skewSevere
)

// Record updates s from a response that puts the skew between low and high. maxLate is the shortest
// MaxLate of any job, and maxEarly is how early a claim may be. Record returns whether s.Offset
// should be reported, and whether it exceeds maxLate.
func (s *Skew) Record(low, high, maxLate, maxEarly time.Duration) (report, severe bool) {
	switch {
	case low > 0:
		s.Offset = low
	case high < 0:
		s.Offset = high
	default:
		s.Offset = 0
	}

	level := skewNone
	switch {
	case s.Offset.Abs() > maxLate:
		level = skewSevere
	case s.Offset.Abs() > SkewBound:
		level = skewSmall
	}
	if level > s.reported {
		s.reported = level
		report = true
	}

	blocksClaims := func(by time.Duration) bool {
		tooLate := kernel.LatenessAfter(by, maxLate) > kernel.Startable
		tooEarly := -by > max(maxLate, maxEarly)
		return tooLate || tooEarly
	}
	switch {
	case blocksClaims(s.Offset):
		s.Err = ClockError(s.Offset)
	case !blocksClaims(low) && !blocksClaims(high):
		s.Err = 0
	}

	// Allow a new report only when the skew is definitely small. Otherwise a skew near the
	// threshold, or one hidden by a slow response, would be reported repeatedly.
	if max(low.Abs(), high.Abs()) < SkewBound/2 {
		s.reported = skewNone
	}
	return report, level == skewSevere
}

// Reset discards the measured skew after the local clock has jumped.
func (s *Skew) Reset() {
	s.Offset = 0
	s.Err = 0
}

// ClockError reports a skew (store clock − local clock) so large that the store grants this
// instance no runs. The zero value means no error.
type ClockError time.Duration

// Error returns the skew, its effect and the remedy.
func (e ClockError) Error() string {
	by := time.Duration(e)
	direction := "behind"
	refused := "late"
	if by < 0 {
		by = -by
		direction = "ahead of"
		refused = "early"
	}

	return fmt.Sprintf("this instance's clock is %s %s the store's, so its claims are too %s; synchronize the clocks",
		store.FormatDuration(by.Round(time.Second)), direction, refused)
}
