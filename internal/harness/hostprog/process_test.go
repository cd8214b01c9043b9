//go:build unix

package hostprog

import (
	"fmt"
	"os/exec"
	"testing"
	"time"
)

// Gone is closed only after all callbacks have returned, so a caller that sees it can verify the
// recorded history or start the next instance.
func TestGoneIsClosedAfterCallbacks(t *testing.T) {
	received := make(chan string)
	p, err := Start(exec.Command("cat"), func(l Line) { received <- l.What }, func(error) { received <- "ended" })
	if err != nil {
		t.Fatal(err)
	}

	fmt.Fprintln(p.Input, "no line\n"+`{"what":"ready"}`)
	p.Input.Close()

	for _, want := range []string{"ready", "ended"} {
		if p.IsGone(20 * time.Millisecond) {
			t.Errorf("Gone was closed before the callback for %q", want)
		}
		if got := <-received; got != want {
			t.Errorf("received %q, want %q", got, want)
		}
	}

	if !p.IsGone(time.Minute) || !p.IsGone(0) {
		t.Error("Gone was not closed")
	}
}
