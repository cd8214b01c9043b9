package core

import (
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// TestRecognizesOwnManualRuns checks that an instance recognizes its own manual runs even if the
// store truncates the requester's name.
func TestRecognizesOwnManualRuns(t *testing.T) {
	for n := 1; n <= store.MaxNameBytes; n++ {
		m := &machine{machineConfig: machineConfig{instance: strings.Repeat("é", n/2) + strings.Repeat("a", n%2)}}
		for holder, want := range map[string]bool{m.instance: true, manualHolderName(m.instance, By{Who: "kim"}): true, m.instance + "2": false, "b": false} {
			if m.isOwnHolder(holder) != want {
				t.Fatalf("instance name of %d bytes: isOwnHolder(%q) = %t; want the opposite", n, holder, !want)
			}
		}
	}
}
