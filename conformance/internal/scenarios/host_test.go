package scenarios

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// The test process stands for a plugin that outlived its instance.
func TestOrphans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &Play{news: make(chan struct{})}
		p.recordLine(hostprog.Line{What: "plugin", Instance: "A"}) // no process
		if err := p.orphans(); err != nil {
			t.Errorf("orphans() = %v; want nil", err)
		}

		p.recordLine(hostprog.Line{What: "plugin", Instance: "B", PID: os.Getpid()})
		if err := p.orphans(); err == nil || !strings.Contains(err.Error(), "the plugin of B") {
			t.Errorf("orphans() = %v; want an error that names the plugin of B", err)
		}
	})
}
