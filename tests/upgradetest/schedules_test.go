package upgradetest

import (
	"strings"
	"testing"
)

// TestSchedules checks that each cron expression that a release accepted is still
// accepted, and fires at the same times.
func TestSchedules(t *testing.T) {
	t.Parallel()
	firings := func(t *testing.T, v *version) []string {
		return strings.Split(run(t, ".", v.probe(t, "firings")), "\n")
	}
	got := firings(t, current)

	want := firings(t, previous)
	if len(got) != len(want) {
		t.Fatalf("got %d schedules, want %d", len(got), len(want))
	}

	accepted, broken := 0, 0
	for i := range want {
		if strings.HasSuffix(want[i], " refused") {
			continue
		}
		accepted++
		if got[i] != want[i] && broken < 10 {
			broken++
			t.Errorf("got  %s\nwant %s", got[i], want[i])
		}
	}

	if accepted < 5000 {
		t.Errorf("the release accepted %d expressions, which is too few to prove anything", accepted)
	}
}
