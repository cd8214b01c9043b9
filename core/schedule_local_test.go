package core_test

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

func TestParseScheduleAcceptsTheLocalZoneUnderEitherName(t *testing.T) {
	original := time.Local
	t.Cleanup(func() { time.Local = original })
	time.Local = time.FixedZone("/usr/share/zoneinfo/Asia/Tokyo", 9*60*60)

	const want = "0 5 * * * Asia/Tokyo"
	for _, text := range []string{"0 5 * * *", "0 5 * * * " + time.Local.String(), want} {
		s, err := core.ParseSchedule(text, time.Local)
		if err != nil {
			t.Fatalf("ParseSchedule(%q): %v", text, err)
		}
		if s.String() != want {
			t.Errorf("ParseSchedule(%q) = %v, want %s", text, s, want)
		}
	}
}
