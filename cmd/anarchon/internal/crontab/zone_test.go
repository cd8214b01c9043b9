package crontab

import (
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/cron"
)

// requireZonesIn returns the result of RequireZones for a crontab on a host in the given zone.
func requireZonesIn(t *testing.T, host *time.Location, text string) error {
	t.Helper()
	file, err := parse("jobs", text, Options{Zone: host}, isUserButNoProgram)
	if err != nil {
		t.Fatal(err)
	}
	return file.RequireZones("jobs", time.Now())
}

func TestMissingZoneErrorOffersOneRemedy(t *testing.T) {
	tokyo, err := cron.LoadLocation("Asia/Tokyo")
	if err != nil {
		t.Fatal(err)
	}

	for _, test := range []struct{ file, setting, other string }{
		{"", "CRON_TZ=", "-tz"},
		{"cron.d/jobs", "-tz ", "CRON_TZ"},
	} {
		text := missingZoneError(Job{File: test.file, Schedule: cron.MustParse("@daily", tokyo)}).Error()
		for _, want := range []string{"hosts are in Asia/Tokyo, use " + test.setting + "Asia/Tokyo\n", test.setting + "UTC\n"} {
			if !strings.Contains(text, want) {
				t.Errorf("the error lacks %q:\n%s", want, text)
			}
		}
		if strings.Contains(text, test.other) {
			t.Errorf("the error also offers %s:\n%s", test.other, text)
		}
	}
}

func TestMissingZoneErrorSuitsTheHostAndTheFile(t *testing.T) {
	tokyo, err := cron.LoadLocation("Asia/Tokyo")
	if err != nil {
		t.Fatal(err)
	}

	for _, test := range []struct {
		host       *time.Location
		text, want string
	}{
		{time.FixedZone("Local", 3600), "@daily a", "CRON_TZ=ZONE\n"},
		{tokyo, "@daily a", "CRON_TZ=UTC\n"},
		{tokyo, "CRON_TZ=\n@daily a", "in place of any empty CRON_TZ"},
		{tokyo, "TZ=America/New_York\n@daily a", "CRON_TZ=Asia/Tokyo\n"},
		{tokyo, "TZ=America/New_York\n@daily a", "does not affect schedules"},
	} {
		err := requireZonesIn(t, test.host, test.text)
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%q: RequireZones = %v, want %q in an error", test.text, err, test.want)
		}

		remedied := "CRON_TZ=UTC\n" + strings.ReplaceAll(test.text, "CRON_TZ=\n", "CRON_TZ=UTC\n")
		if err := requireZonesIn(t, test.host, remedied); err != nil {
			t.Errorf("%q is refused after the remedy: %v", test.text, err)
		}
	}
}
