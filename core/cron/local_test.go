package cron

import (
	"testing"
	"time"
)

const tokyoOffset = 9 * 60 * 60

func TestNameZone(t *testing.T) {
	local := time.FixedZone("Local", tokyoOffset)
	for candidate, want := range map[string]string{
		"Asia/Tokyo":                       "Asia/Tokyo",
		"../usr/share/zoneinfo/Asia/Tokyo": "Asia/Tokyo",
		"/usr/share/zoneinfo/Etc/UTC":      "Local",
		"":                                 "Local",
	} {
		if got := nameZone(local, candidate).String(); got != want {
			t.Errorf("nameZone(%q) = %s, want %s", candidate, got, want)
		}
	}
}

func TestParseNamesTheLocalZone(t *testing.T) {
	original := time.Local
	t.Cleanup(func() { time.Local = original })

	for _, tt := range []struct {
		name   string // that package time gives the zone
		offset int
		want   string
	}{
		{"Local", 0, "UTC"},
		{"/usr/share/zoneinfo/Asia/Tokyo", tokyoOffset, "Asia/Tokyo"},
		{"Local", 1234, "Local"},  // no zone has these rules
		{"Etc/UTC", 0, "Etc/UTC"}, // a name stays
	} {
		time.Local = time.FixedZone(tt.name, tt.offset)
		s := MustParse("0 5 * * *", time.Local)

		// A host's link can have another name for the rules of UTC.
		if got := s.Location().String(); got != tt.want && (tt.want != "UTC" || got == "Local") {
			t.Errorf("the zone %s is named %s, want %s", tt.name, got, tt.want)
		}
		if want := MustParse("0 5 * * *", time.FixedZone("other", tt.offset)).Fingerprint(); s.Fingerprint() != want {
			t.Errorf("in the zone %s, Fingerprint = %s, want %s", tt.name, s.Fingerprint(), want)
		}
	}
}
