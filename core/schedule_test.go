package core

import (
	"testing"
	"time"
)

func TestEvery(t *testing.T) {
	at := func(text string) time.Time {
		t.Helper()
		v, err := time.Parse(time.RFC3339Nano, text)
		if err != nil {
			t.Fatal(err)
		}
		return v
	}

	for _, tt := range []struct {
		every      time.Duration
		t          string
		next, prev string
	}{
		{time.Minute, "2026-01-01T10:00:30Z", "2026-01-01T10:01:00Z", "2026-01-01T10:00:00Z"},
		{time.Minute, "2026-01-01T10:00:00Z", "2026-01-01T10:01:00Z", "2026-01-01T10:00:00Z"},
		{time.Minute, "2026-01-01T09:59:59.999999999Z", "2026-01-01T10:00:00Z", "2026-01-01T09:59:00Z"},
		{time.Minute, "2026-01-01T10:00:00.000000001Z", "2026-01-01T10:01:00Z", "2026-01-01T10:00:00Z"},
		// Slots are aligned to the Unix epoch, whereas time.Truncate aligns to the year 1.
		{7 * time.Minute, "1970-01-01T00:00:01Z", "1970-01-01T00:07:00Z", "1970-01-01T00:00:00Z"},
		{168 * time.Hour, "2026-01-01T00:00:00Z", "2026-01-08T00:00:00Z", "2026-01-01T00:00:00Z"}, // a Thursday, like the epoch
		{11 * time.Second, "2026-01-01T00:00:00Z", "2026-01-01T00:00:03Z", "2025-12-31T23:59:52Z"},
		{1500 * time.Millisecond, "1970-01-01T00:00:02Z", "1970-01-01T00:00:03Z", "1970-01-01T00:00:01.5Z"},
		// Before 1970.
		{time.Minute, "1969-12-31T23:59:30Z", "1970-01-01T00:00:00Z", "1969-12-31T23:59:00Z"},
		{7 * time.Second, "1969-12-31T23:59:52Z", "1969-12-31T23:59:53Z", "1969-12-31T23:59:46Z"},
		{7 * time.Second, "1969-12-31T23:59:53Z", "1970-01-01T00:00:00Z", "1969-12-31T23:59:53Z"},
		{7 * time.Second, "1969-12-31T23:59:59.9999Z", "1970-01-01T00:00:00Z", "1969-12-31T23:59:53Z"},
		// Another zone's midnight does not matter.
		{24 * time.Hour, "2026-01-01T01:00:00+02:00", "2026-01-01T00:00:00Z", "2025-12-31T00:00:00Z"},
	} {
		s := Every(tt.every)
		if got := s.Next(at(tt.t)); !got.Equal(at(tt.next)) {
			t.Errorf("every %v: next after %s is %v, want %s", tt.every, tt.t, got, tt.next)
		}
		if got := s.Prev(at(tt.t)); !got.Equal(at(tt.prev)) {
			t.Errorf("every %v: prev at %s is %v, want %s", tt.every, tt.t, got, tt.prev)
		}
	}

	if s := Every(90 * time.Second); s.String() != "every 1m30s" || s.MinGap() != 90*time.Second {
		t.Errorf("the schedule is %q with a gap of %v, want every 1m30s and 1m30s", s, s.MinGap())
	}
}
