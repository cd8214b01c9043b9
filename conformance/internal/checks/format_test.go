package checks

import (
	"errors"
	"testing"
)

func TestNamesNumber(t *testing.T) {
	for text, want := range map[string]bool{
		"the store has format 2.":            true,
		"store=2,plugin=1":                   true,
		"found v2":                           true,
		"formats 2/1":                        true,
		"/var/lib/jobs.db has format 2":      true,
		"format 12":                          false,
		"plugin 0.2.0 on 10.0.0.2:5432":      false,
		"redis://localhost:6379/2":           false,
		`/tmp/run2/a.db or C:\data2\jobs.db`: false,
	} {
		if got := namesNumber(errors.New(text), 2); got != want {
			t.Errorf("namesNumber(%q, 2) = %t, want %t", text, got, want)
		}
	}
}
