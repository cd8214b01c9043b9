package cron

import (
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

func TestErrorQuotesWholeZoneName(t *testing.T) {
	_, err := Parse("CRON_TZ=America/Argentina/Buenos_Aries 0 0 * * *", time.UTC)

	const want = `the time zone "America/Argentina/Buenos_Aries" is unknown`
	if !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("error = %v, want it to contain %s", err, want)
	}
}

func TestErrorsKeepWholeCharacters(t *testing.T) {
	for offset := range 3 {
		for _, count := range []int{100, maxLength} {
			text := strings.Repeat("a", offset) + strings.Repeat("€", count)

			if _, err := Parse(text, time.UTC); strings.Contains(err.Error(), `\x`) {
				t.Errorf("Parse quotes a part of a character: %v", err)
			}
			if _, err := LoadLocation(text); !utf8.ValidString(err.Error()) {
				t.Errorf("LoadLocation quotes a part of a character: %q", err)
			}
		}
	}
}
