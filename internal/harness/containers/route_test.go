package containers

import (
	"errors"
	"io"
	"log"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/internal/harness/containers/engine"
)

func TestUnreachablePortGetsARemedyWithinAMinute(t *testing.T) {
	for _, tt := range []struct {
		name, ready     string
		portErr, logErr error
		wantError       bool
		wantWarnings    int
	}{
		{name: "ready server", ready: "ready", portErr: errUnreachable, wantError: true},
		{name: "slow server", ready: "ready", portErr: errUnreachable, logErr: errors.New("not logged"), wantWarnings: 1},
		{name: "no ready text", portErr: errUnreachable, wantWarnings: 1},
		{name: "engine accepts and closes", ready: "ready", portErr: io.EOF},
	} {
		synctest.Test(t, func(t *testing.T) {
			var console strings.Builder
			watch := routeWatch{spec: Spec{Ready: tt.ready, Console: log.New(&console, "", 0)}}

			var err error
			for start := time.Now(); err == nil && time.Since(start) < time.Minute; time.Sleep(time.Second) {
				err = watch.observe(tt.portErr, func() error { return tt.logErr })
			}

			if (err != nil) != tt.wantError {
				t.Errorf("%s: error = %v, want an error: %t", tt.name, err, tt.wantError)
			}
			if err != nil && !strings.Contains(err.Error(), engine.HostOverride) {
				t.Errorf("%s: error = %v, want it to name %s", tt.name, err, engine.HostOverride)
			}
			if got := strings.Count(console.String(), engine.HostOverride); got != tt.wantWarnings {
				t.Errorf("%s: got %d warnings with the remedy, want %d", tt.name, got, tt.wantWarnings)
			}
		})
	}
}
