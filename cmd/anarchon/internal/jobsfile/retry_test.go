package jobsfile

import (
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestJudgeWarnsIfNoSlotCanBeRetried(t *testing.T) {
	for settings, want := range map[string]bool{
		`schedule: every 1s`:                         true,
		`schedule: every 2m`:                         true,
		`schedule: "*/2 * * * *"`:                    true,
		`schedule: "* * * * *", zone: Europe/Athens`: true,

		`schedule: every 3m`:                      false,
		`schedule: every 1m, retry-for: disabled`: false,
		`schedule: manual`:                        false,
		`schedule: at 2027-03-27T09:00:00Z`:       false,

		// The slot before a long gap is retried, however small the other gaps are.
		`schedule: "0,1 3 * * *"`:                         false,
		`schedule: "0-57 * * * *"`:                        false,
		`schedule: "* 0-22 * * *"`:                        false,
		`schedule: "* * * * 1-6"`:                         false,
		`schedule: "* * * 1-11 *"`:                        false,
		`schedule: every 1m, end: "2099-01-01T00:00:00Z"`: false,
	} {
		jobs, err := Read(strings.NewReader("defaults: {retry-for: 6h}\njobs: [{name: a, " + settings + "}]"))
		if err != nil {
			t.Fatal(err)
		}

		result := Judge(jobs, store.Description{Kind: store.KindLease, Memory: store.Memory{Forever: true}})[0]
		if !result.OK() {
			t.Errorf("%s: faults = %v, want none", settings, result.Faults)
		}
		warnings := strings.Join(result.Warnings, "\n")
		if got := strings.Contains(warnings, "retry-for (6h) has no effect"); got != want {
			t.Errorf("%s: warned = %v, want %v; the warnings are %q", settings, got, want, warnings)
		}
	}
}
