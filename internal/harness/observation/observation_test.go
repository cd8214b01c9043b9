package observation

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

func TestDefaultIsWhatTheDefaultTimingNeeds(t *testing.T) {
	claimOnly := store.Description{Kind: store.KindClaimOnly, Memory: store.Memory{Forever: true}}
	defaults, _, err := core.CheckTiming(core.Timing{}, 24*time.Hour, claimOnly)
	if err != nil {
		t.Fatal(err)
	}

	if need := core.MemoryNeed(defaults); Default != need {
		t.Errorf("Default = %v, want %v", Default, need)
	}
}

func TestValidate(t *testing.T) {
	for wait, wantValid := range map[time.Duration]bool{
		-time.Second: false, 0: false, 999 * time.Millisecond: false, 49 * time.Hour: false,
		time.Second: true, Default: true, 48 * time.Hour: true,
	} {
		if err := Validate(wait); (err == nil) != wantValid {
			t.Errorf("Validate(%v) = %v, want valid = %t", wait, err, wantValid)
		}
	}
}
