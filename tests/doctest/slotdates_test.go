package doctest

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// dateInUTC matches code that takes a date directly from Run.ScheduledAt.
var dateInUTC = regexp.MustCompile(
	`ScheduledAt\.(Format\((time\.Date|"[^"]*(2006|Jan|Mon))|(Date|Year|Month|Day|Weekday|YearDay|ISOWeek|AddDate)\().*`)

// TestSamplesTakeDatesInTheScheduleZone checks the manual and the examples. A reader who gives a sample
// the schedule "30 2 * * *" in Athens would otherwise get one date for two runs when the clocks change.
func TestSamplesTakeDatesInTheScheduleZone(t *testing.T) {
	var samples []string
	for name := range documents(t) {
		samples = append(samples, name)
	}

	err := fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}

		isExample := strings.HasPrefix(name, "examples/") || strings.HasPrefix(d.Name(), "example") || d.Name() == "doc.go"
		if isExample && strings.HasSuffix(name, ".go") {
			samples = append(samples, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range samples {
		for _, code := range dateInUTC.FindAllString(readPage(t, name), -1) {
			t.Errorf("%s takes a date in UTC; call In with the schedule's zone first: %s", name, code)
		}
	}
}
