//go:build unix

package hostprog

import (
	"fmt"
	"os/exec"
	"testing"
	"time"
)

// TestGoneComesLast: who sees that an instance is gone has heard all of it, its end too, and
// may judge the record or start the next one.
func TestGoneComesLast(t *testing.T) {
	heard := make(chan string)
	p, err := Start(exec.Command("cat"), func(l Line) { heard <- l.What }, func(error) { heard <- "ended" })
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintln(p.Input, "no line\n"+`{"what":"ready"}`)
	p.Input.Close()
	for _, want := range []string{"ready", "ended"} {
		if p.IsGone(20 * time.Millisecond) {
			t.Errorf("it is gone before %q was heard", want)
		}
		if got := <-heard; got != want {
			t.Errorf("heard %q, want %q", got, want)
		}
	}
	if !p.IsGone(time.Minute) || !p.IsGone(0) {
		t.Error("it is not gone")
	}
}
