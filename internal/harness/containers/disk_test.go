package containers

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// TestStalledDiskLosesWrites checks that a write during a stall never reaches the disk, and that a
// restart ends the stall. If the library had no effect, every backend would pass the checks that
// rely on the library.
func TestStalledDiskLosesWrites(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: the test needs a server in a container")
	}
	NeedImage(t, "redis-8.8")
	NeedImage(t, "disk-stall")

	c, err := Start(t.Context(), Spec{
		Image:   "redis-8.8",
		Command: []string{"redis-server", "--bind", "0.0.0.0", "--protected-mode", "no", "--appendonly", "yes", "--appendfsync", "always"},
		Port:    6379,
		Ready:   "Ready to accept connections",
		Disk:    Disk{Preload: true},
	})
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			testerr.Error(t, err)
		}
	})

	wantResponse := func(command, want string) {
		t.Helper()
		got, err := sendCommand(c, command, time.Minute)
		if err != nil {
			inconclusive.Fatalf(t, "%s: %v", command, err)
		}
		if got != want {
			t.Fatalf("%s returned %q; want %q", command, got, want)
		}
	}

	wantResponse("INCR n", ":1")
	if err := c.StallDisk(t.Context()); err != nil {
		testerr.Fatal(t, err)
	}
	if got, err := sendCommand(c, "INCR n", 500*time.Millisecond); err == nil {
		t.Fatalf("INCR on a stalled disk returned %q; want no response", got)
	}

	if err := c.Kill(t.Context()); err != nil {
		inconclusive.Fatalf(t, "killing the server: %v", err)
	}
	if err := c.Again(t.Context()); err != nil {
		inconclusive.Fatalf(t, "restarting the server: %v", err)
	}
	wantResponse("INCR n", ":2") // not 3, because the stalled INCR was lost
}
