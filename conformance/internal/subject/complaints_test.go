package subject

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/anarchon-go/anarchon/storekit"
)

// The test process stands for a plugin that is still running after Close.
func TestComplaintsNameARunningProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Plugin
		p.recordEvent(storekit.Ready{PID: os.Getpid()})
		want := []string{fmt.Sprintf("process %d of the plugin is still running after Close", os.Getpid())}
		if got := p.Complaints(); !slices.Equal(got, want) {
			t.Errorf("Complaints() = %q; want %q", got, want)
		}
	})
}
