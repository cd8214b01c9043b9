package core_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/model"
)

// exceptHoliday is a schedule whose slots depend on more than its text.
type exceptHoliday struct {
	core.Schedule
	holiday time.Time
}

func (s exceptHoliday) Fingerprint() string { return s.holiday.String() }

func (s exceptHoliday) Next(after time.Time) time.Time {
	next := s.Schedule.Next(after)
	if next.Equal(s.holiday) {
		return s.Schedule.Next(next)
	}
	return next
}

func (s exceptHoliday) Prev(at time.Time) time.Time {
	prev := s.Schedule.Prev(at)
	if prev.Equal(s.holiday) {
		return s.Schedule.Prev(prev.Add(-1))
	}
	return prev
}

func TestSyncAppliesANewFingerprintOfACustomSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l runLog
		in := newWorld(t, model.Options{}).start(core.Options{})
		for _, holiday := range []time.Duration{2 * time.Hour, 3 * time.Hour} {
			job := l.job("job", "v", time.Hour)
			job.Schedule = exceptHoliday{job.Schedule, midnight.Add(holiday)}
			mustChange(t, in.Sync("", []core.Job{job}))
		}
		at(3*time.Hour + time.Minute)
		l.check(t, "job v 1h0m0s", "job v 2h0m0s")
	})
}
