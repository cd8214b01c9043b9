package overview

import (
	"testing"
	"time"
)

func TestStoredDayStepKeepsItsMeaning(t *testing.T) {
	tuesday := time.Date(2027, 1, 5, 0, 0, 0, 0, time.UTC)
	for text, wantDay := range map[string]int{
		"0 4 */1 * 1 UTC":               5,
		"30 0 4 15 * */1 Europe/Athens": 5,
		"0 4 * * 1 UTC":                 11,
		"0 4 15 */1 1 UTC":              11,
	} {
		if got := Schedule(text).Next(tuesday).Day(); got != wantDay {
			t.Errorf("%s next fires on day %d, want %d", text, got, wantDay)
		}
	}
}
