package monitor

import (
	"errors"
	"fmt"
	"testing"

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
