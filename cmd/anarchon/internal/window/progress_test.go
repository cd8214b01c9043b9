package window

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestProgressIsReportedThroughout(t *testing.T) {
	const maxSilence = progressInterval * 3 / 2 // see reclaimAtAge

	for name, m := range map[string]store.Memory{
		"long window":                 {Window: 5 * time.Minute},
		"fill longer than the window": {Window: 6 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			last := time.Now()
			progress := func(text string) {
				if silence := time.Since(last); silence > maxSilence {
					t.Errorf("%s: no progress for %v before %q, want at most %v", name, silence, text, maxSilence)
				}
				last = time.Now()
			}

			s := claimOnly(m, m)
			p := Probe{Store: slowStore{s}, Prefix: "p", Claimant: "c", Full: true, Progress: progress, Load: slices.Repeat([]int{1}, 1500)}
			if _, err := Certify(t.Context(), p, s.describe(t), nil, nil); err != nil {
				t.Fatal(err)
			}
			progress("the result")
		})
	}
}
