package runscmd

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

// wantOutput runs the command with the given options, and checks that its output has the texts.
func wantOutput(t *testing.T, s store.Store, o runsOptions, texts ...string) {
	t.Helper()
	var out bytes.Buffer
	o.limit = 20
	o.loc = time.UTC
	d, err := s.Describe(t.Context())
	if err == nil {
		err = o.show(t.Context(), &out, s, d)
	}
	if err != nil {
		t.Fatal(err)
	}

	for _, want := range texts {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the output lacks %q:\n%s", want, &out)
		}
	}
}

func TestRerunOfOlderSlot(t *testing.T) {
	h := cmdtest.NewHistory(t, store.KindLease)
	for _, slot := range []string{"1 03:00", "2 03:00"} {
		h.Run("mail", "0 3 * * * UTC", slot, time.Minute, store.OutcomeFailed)
	}

	// kim repeats the slot of day 1. The holder's name records the requester and the repeated slot.
	now := cmdtest.At(t, "2 09:00")
	h.Clock.Set(store.Time(now))
	holder := "a" + control.AskedBy + "kim" + control.RerunSuffix(cmdtest.At(t, "1 03:00"))
	won, err := h.Claim(t.Context(), operator.ManualClaim(store.JobState{}, "mail", now, 0, holder))
	if err != nil {
		t.Fatal(err)
	}
	wantOutput(t, h, runsOptions{json: true}, `{"unfinished":`, `"byHand":true`)

	// The re-run succeeds, but the job is still failing because of day 2.
	if _, err := h.Finish(t.Context(), store.FinishRequest{Job: "mail", Slot: now, Token: won.Token, Outcome: store.OutcomeSuccess}); err != nil {
		t.Fatal(err)
	}
	wantOutput(t, h, runsOptions{}, "09:00:00  failed",
		"triggered by kim (repeats slot 2027-03-01 03:00:00)", "failing: slot 2027-03-02 03:00:00: no space left")
	wantOutput(t, h, runsOptions{jobs: []string{"mail"}}, "repeated successfully at 2027-03-02 09:00:00")
	wantOutput(t, h, runsOptions{jobs: []string{"mail"}, json: true}, `"repeatedBy":"2027-03-02T09:00:00Z"`)
}
