package hostprog

import (
	"bytes"
	"testing"

	"github.com/anarchon-go/anarchon/core"
)

// TestWordsOfEvents: the demo and the scenarios know events by these words, whatever their
// types are called.
func TestWordsOfEvents(t *testing.T) {
	for want, e := range map[string]core.Event{
		"started": core.Started{}, "succeeded": core.Succeeded{}, "failed": core.Failed{}, "interrupted": core.Interrupted{},
		"lost": core.Lost{}, "unconfirmed": core.Unconfirmed{}, "confirmed": core.Confirmed{}, "unrecorded": core.Unrecorded{},
		"stuck": core.Stuck{}, "backup": core.Standby{}, "skipped": core.Skipped{},
		"storeerror": core.StoreFailed{}, "storeback": core.StoreBack{}, "clockskew": core.ClockSkew{}, "paused": core.ProcessStalled{},
	} {
		var out bytes.Buffer
		(&writer{out: &out}).event(e)
		if l, err := ParseLine(out.Bytes()); err != nil || l.What != want {
			t.Errorf("%T is told as %q, %v; want %q", e, l.What, err, want)
		}
	}
}
