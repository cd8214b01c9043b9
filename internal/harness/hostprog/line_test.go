package hostprog

import (
	"bytes"
	"testing"

	"github.com/anarchon-go/anarchon/core"
)

// The demo and the scenarios match on these values of Line.What, so the values must not change when
// an event type is renamed.
func TestEventNamesAreStable(t *testing.T) {
	for want, e := range map[string]core.Event{
		"started": core.Started{}, "succeeded": core.Succeeded{}, "failed": core.Failed{}, "interrupted": core.Interrupted{},
		"lost": core.Lost{}, "unconfirmed": core.Unconfirmed{}, "confirmed": core.Confirmed{}, "unrecorded": core.Unrecorded{},
		"stuck": core.Stuck{}, "backup": core.Standby{}, "skipped": core.Skipped{},
		"storeerror": core.StoreFailed{}, "storeback": core.StoreBack{}, "clockskew": core.ClockSkew{}, "paused": core.ProcessStalled{},
	} {
		var out bytes.Buffer
		(&writer{out: &out}).writeEvent(e)
		if l, err := ParseLine(out.Bytes()); err != nil || l.What != want {
			t.Errorf("%T is written as %q, %v; want %q", e, l.What, err, want)
		}
	}
}
