package operatorcmd

import (
	"strings"
	"testing"
	"time"
)

// The times include the hour that Europe's clocks repeat.
func TestParseSlotAcceptsPrintedForms(t *testing.T) {
	for _, zone := range []string{"UTC", "Europe/Athens", "Europe/London", "Asia/Kathmandu", "America/Sao_Paulo"} {
		loc, err := time.LoadLocation(zone)
		if err != nil {
			t.Fatal(err)
		}

		for hour := range 3 {
			at := time.Date(2026, 10, 25, hour, 30, 0, 0, time.UTC)
			fractional := at.Add(1250 * time.Millisecond)
			nextDay := fractional.Add(24 * time.Hour)
			for _, c := range []struct {
				at     time.Time
				layout string
			}{
				{nextDay.In(loc), "2006-01-02 15:04:05.000"},        // runs
				{at.In(loc), "2006-01-02 15:04:05 MST"},             // runs -check
				{fractional.In(loc), "2006-01-02 15:04:05.000 MST"}, // runs -check
				{at.In(loc), "Mon 2006-01-02 15:04:05 MST"},         // next
				{at, "2006-01-02 15:04:05Z"},                        // next
				{at, "2006-01-02 15:04:05 UTC"},                     // the status page
				{at, "2006-01-02 15:04 UTC"},                        // its chart
				{fractional, time.RFC3339Nano},                      // JSON, logs and ANARCHON_SLOT
				{at.In(loc), time.RFC3339},
				{at.Add(24 * time.Hour).In(loc), "2006-01-02T15:04"},
			} {
				text := c.at.Format(c.layout)
				if got, err := parseSlot(text, loc); err != nil || got != c.at.UnixMilli() {
					t.Errorf("parseSlot(%q, %s) = %d, %v; want %d", text, zone, got, err, c.at.UnixMilli())
				}
			}
		}
	}
}

func TestParseSlotRejectsOtherText(t *testing.T) {
	athens, err := time.LoadLocation("Europe/Athens")
	if err != nil {
		t.Fatal(err)
	}

	for text, want := range map[string]string{
		"2026-03-05 02:30:00 PST":  "-tz",
		"2026-03-05 02:30:00 EEST": "-tz", // not in winter
		"2026-03-05 02:30 pm":      "such as",
		"2026-02-30 02:30":         "such as",
		"2026-03-05":               "such as",
		"1969-03-05 02:30 UTC":     "after 1970",
	} {
		if got, err := parseSlot(text, athens); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("parseSlot(%q) = %d, %v; want an error with %q", text, got, err, want)
		}
	}
}
