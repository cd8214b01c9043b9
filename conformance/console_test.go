package conformance

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestConsoleIsNeverSilentForLong(t *testing.T) {
	kitTest(t)
	var out strings.Builder
	synctest.Test(t, func(t *testing.T) {
		console := remindingConsole(t, &out)
		time.Sleep(10 * time.Second)
		console.Print("a result")
		time.Sleep(40 * time.Second)
	})

	const reminder = "still running the conformance suite after "
	if want := "a result\n" + reminder + "28s\n" + reminder + "46s\n"; out.String() != want {
		t.Errorf("the console printed %q, want %q", &out, want)
	}
}
