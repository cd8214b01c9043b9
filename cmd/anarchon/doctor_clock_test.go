package main

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// TestClockWentBack: doctor tells of a store's clock that was ahead, for as long as grants
// lie in its future.
func TestClockWentBack(t *testing.T) {
	h := newPast(t)
	h.run("mail", "every 1h", "1 03:00", time.Minute, store.OutcomeSuccess)
	h.run("nightly", "0 3 * * * UTC", "1 03:00", time.Minute, store.OutcomeSuccess)
	h.run("mail", "every 1h", "1 11:00", time.Minute, store.OutcomeSuccess)
	d, err := h.Describe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ now, want string }{
		{"1 11:00", ""},
		{"1 03:05", "the store's clock stood 7h55m ahead when mail ran, and went back: see that NTP runs there. Instances of version 0.1.0 skip this job until 2027-03-01 11:00:00 UTC"},
	} {
		h.clock.Set(store.Time(at(t, c.now)))
		r, err := examine(t.Context(), h, d, nil)
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		r.print(&out)
		if got := strings.Contains(out.String(), "went back"); got != (c.want != "") || !strings.Contains(out.String(), c.want) {
			t.Errorf("at %s:\n%s", c.now, &out)
		}
	}
}
