package kit

import (
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestRequestsShowTheDateOfTheSlot(t *testing.T) {
	slot := time.Date(2026, time.March, 4, 16, 24, 43, 0, time.UTC).UnixMilli()
	for _, request := range []any{
		store.ClaimRequest{Job: "j", Slot: slot},
		store.HeartbeatRequest{Job: "j", Slot: slot},
		store.FinishRequest{Job: "j", Slot: slot},
	} {
		const want = `"j"/2026-03-04 16:24:43.000 `
		if got := show(request); !strings.Contains(got, want) {
			t.Errorf("show(%T) = %q, want it to contain %q", request, got, want)
		}
	}
}
