package monitor

import (
	"errors"
	"fmt"
	"testing"

	"github.com/anarchon-go/anarchon/core/internal/monotonic"
	"github.com/anarchon-go/anarchon/core/store"
)

// Each cause of an outage is reported once, so that the first error does not hide a later one that
// prolongs the outage.
func TestEachOutageCauseIsReportedOnce(t *testing.T) {
	var h Health
	for _, c := range []struct {
		err  string
		want bool // the error is reported
	}{
		{"read tcp 127.0.0.1:40001->127.0.0.1:5432: EOF after 20 ms", true},
		{"read tcp 127.0.0.1:40717->127.0.0.1:5432: EOF after 7 ms", false},
		{"password authentication failed", true},
		{"read tcp 127.0.0.1:40001->127.0.0.1:5432: EOF after 20 ms", false},
		{"password authentication failed", false},
	} {
		if got := h.recordCause(fmt.Errorf("%w: %s", store.ErrNotApplied, c.err)); got != c.want {
			t.Errorf("%q reported: %t, want %t", c.err, got, c.want)
		}
	}

	// The number of reports is bounded. These causes differ by a letter, because digits are ignored.
	reported := len(h.causes)
	for i := range 26 {
		if h.recordCause(errors.New("cause " + string(rune('a'+i)))) {
			reported++
		}
	}
	if reported != maxCauses {
		t.Errorf("%d causes were reported for one outage, want %d", reported, maxCauses)
	}
}

func TestFailingFinishKeepsStoreUnhealthy(t *testing.T) {
	type call struct {
		verb      string
		err       error
		resending int
	}
	denied := fmt.Errorf("%w: denied", store.ErrNotApplied)
	for name, calls := range map[string][]call{ // the last call must end the outage
		"until a finish succeeds": {
			{"finish", denied, 0}, {"heartbeat", nil, 1}, {"claim", nil, 1}, {"recall", nil, 1}, {"claim", denied, 1}, {"claim", nil, 2}, {"finish", nil, 2},
		},
		"until it is abandoned":   {{"finish", denied, 0}, {"claim", nil, 1}, {"recall", nil, 0}},
		"unless reads failed too": {{"finish", denied, 0}, {"recall", denied, 1}, {"finish", denied, 1}, {"recall", nil, 1}, {"claim", nil, 1}},
	} {
		var h Health
		for i, c := range calls {
			h.ResendingWrites = c.resending
			const polling = true
			now := monotonic.Time(i + 1)
			report := h.Record(now, c.verb, now, c.err, polling)

			isLast := i == len(calls)-1
			if report.Ended != isLast {
				t.Errorf("%s: call %d (%s): Ended = %t, want %t", name, i, c.verb, report.Ended, isLast)
			}
			if healthy := h.Err() == nil; healthy != isLast {
				t.Errorf("%s: call %d (%s): Err = %v, want nil only after the last call", name, i, c.verb, h.Err())
			}
		}
	}
}
