package core_test

import (
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// validScheduleTexts maps a text to the String of its schedule, when it is parsed in officeZone.
var validScheduleTexts = map[string]string{
	"30 2 * * *":                       "30 2 * * * Office",
	"30 2 * * * Office":                "30 2 * * * Office",
	"0 0/5 * * * ? *":                  "0-59/5 * * * * Office",
	"CRON_TZ=Asia/Tokyo 30 2 * * *":    "30 2 * * * Asia/Tokyo",
	"5 30 2 * * MON Asia/Tokyo\n":      "5 30 2 * * 1 Asia/Tokyo",
	"@daily Etc/GMT+5":                 "0 0 * * * Etc/GMT+5",
	"30 2 * * * UTC":                   "30 2 * * * UTC",
	"@every 1h30m":                     "every 1h30m",
	"TZ=Asia/Tokyo @every 90s":         "every 1m30s",
	" Every 1h 30m ":                   "every 1h30m",
	"at 2027-03-27T09:00:00.250+02:00": "at 2027-03-27T07:00:00.25Z",
	"Manual":                           "manual",
}

// invalidScheduleTexts maps a text to a part of its error.
var invalidScheduleTexts = map[string]string{
	"":                              "the expression is empty",
	"5m":                            "written as: every 5m",
	"every":                         "invalid interval",
	"@every 500ms":                  "at least 1 s",
	"at 2027-03-27T09:00:00":        "with a UTC offset",
	"manual only":                   "nothing may follow",
	"0 0 31 2 *":                    "core.Manual",
	"61 2 * * * Asia/Tokyo":         "61 is out of range",
	"30 2 * * MONDAY":               "not a value of the day-of-week field",
	"30 2 * * * Asia/Tokio":         "unknown time zone Asia/Tokio",
	"30 2 * * * Local":              "not the same on every machine",
	"TZ=Mars @every 5m":             "unknown time zone Mars",
	"TZ=UTC 30 2 * * * Asia/Tokyo":  "two time zones",
	"30 2 * * * /usr/bin/backup.sh": "a command",
}

var officeZone = time.FixedZone("Office", 3600)

func TestParseSchedule(t *testing.T) {
	for text, want := range validScheduleTexts {
		if s, err := core.ParseSchedule(text, officeZone); err != nil || s.String() != want {
			t.Errorf("%q: got %v, %v; want %s", text, s, err, want)
		}
	}

	for text, want := range invalidScheduleTexts {
		if s, err := core.ParseSchedule(text, officeZone); s != nil || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, %v; want an error with %q", text, s, err, want)
		}
	}

	if s, err := core.ParseSchedule("@daily", nil); err != nil || s.String() != "0 0 * * * UTC" {
		t.Errorf("without a location: got %v, %v; want midnight in UTC", s, err)
	}
}

// FuzzParseSchedule checks that any text yields a short error, or a schedule whose String parses to
// the same schedule.
func FuzzParseSchedule(f *testing.F) {
	for _, texts := range []map[string]string{validScheduleTexts, invalidScheduleTexts} {
		for text := range texts {
			f.Add(text)
			f.Add(text + strings.Repeat("x", 5000))
		}
	}

	f.Fuzz(func(t *testing.T, text string) {
		s, err := core.ParseSchedule(text, officeZone)
		if err != nil {
			if len(err.Error()) > 1000 {
				t.Fatalf("the error has %d bytes: %.200s", len(err.Error()), err)
			}
			return
		}

		from := time.Unix(1_700_000_000, 0)
		again, err := core.ParseSchedule(s.String(), officeZone)
		if err != nil || again.String() != s.String() || !again.Next(from).Equal(s.Next(from)) {
			t.Fatalf("%q is %s, which parses to %v, %v", text, s, again, err)
		}
	})
}
