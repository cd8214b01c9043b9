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
		told bool
	}{
		{"read tcp 127.0.0.1:40001->127.0.0.1:5432: EOF after 20 ms", true},
		{"read tcp 127.0.0.1:40717->127.0.0.1:5432: EOF after 7 ms", false},
		{"password authentication failed", true},
		{"read tcp 127.0.0.1:40001->127.0.0.1:5432: EOF after 20 ms", false},
		{"password authentication failed", false},
	} {
		if told := h.recordCause(fmt.Errorf("%w: %s", store.ErrNotApplied, c.err)); told != c.told {
			t.Errorf("%q reported: %v", c.err, told)
		}
	}

	told := len(h.causes)
	for i := range 26 {
		if h.recordCause(errors.New("cause " + string(rune('a'+i)))) {
			told++
		}
	}
	if told != maxCauses {
		t.Errorf("%d causes were reported for one outage", told)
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
			now, last := monotonic.Time(i+1), i == len(calls)-1
			if r := h.Record(now, c.verb, now, c.err, true); r.Ended != last || (h.Err() == nil) != last {
				t.Errorf("%s: call %d (%s): Ended = %v, Err = %v", name, i, c.verb, r.Ended, h.Err())
			}
		}
	}
}
