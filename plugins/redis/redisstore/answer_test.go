package redisstore

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

func TestParseAttempts(t *testing.T) {
	got, err := parseAttempts(5, "2 90 80 i%202 takeover failed 85 =no%20luck later expired:83 words\n1 70 60 i1 scheduled released 65 =")
	want := []store.Attempt{
		{
			Slot: 5, Attempt: 2, Token: 90, StartedAt: 80, Instance: "i 2", Reason: store.ReasonTakeover,
			Status: store.StatusFailed, EndedAt: 85, ExpiredAt: 83, Error: "no luck",
		},
		{
			Slot: 5, Attempt: 1, Token: 70, StartedAt: 60, Instance: "i1", Reason: store.ReasonScheduled,
			Status: store.StatusInterrupted, HandedOver: true, EndedAt: 65,
		},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("parseAttempts = %+v, %v; want %+v", got, err, want)
	}

	for _, bad := range []string{
		"", "1 2 3", "1 70 60 i1 scheduled success 65", "x 70 60 i1 scheduled success 65 =", "1 70 60 i%1 scheduled success 65 =",
		"1 70 60 i1 sometimes success 65 =", "1 70 60 i1 scheduled done 65 =", "1 70 60 i1 scheduled success 65 text",
		"1 70 60 i1 scheduled success 65 =\n", "1 70 60 i1 scheduled success 99999999999999999999 =",
		"1 70 60 i1 scheduled success 65 = expired:", "1 70 60 i1 scheduled success 65 = expired:soon",
	} {
		if got, err := parseAttempts(5, bad); err == nil || !strings.Contains(err.Error(), "slot 5") {
			t.Errorf("%q is parsed as %+v, %v; want an error that names the slot", bad, got, err)
		}
	}
}

// A malformed script reply must produce an unknown-outcome error, never a panic.
func FuzzAnswers(f *testing.F) {
	f.Add("won\n1\n0\n=\n1\n2\n3")
	f.Add("running\n1\n0\n=f\n1\na%20b\n0")
	f.Add("finished\n1\n10\n=\nsuccess")
	f.Add("invalid\njob\nx")
	f.Add("drift\n1\n2")
	f.Add("5\n6\n7\n8\n9\n1\na\n3\n4")
	s := &script{name: "lease_claim"}

	f.Fuzz(func(t *testing.T, text string) {
		words := strings.Split(text, "\n")
		a, err := parseClaimAnswer(&store.ClaimRequest{}, s, words)
		if err != nil && !backend.Classed(err) {
			t.Errorf("parseClaimAnswer(%q) = %v, want an error with a class", words, err)
		}
		if err == nil && a.Verdict == 0 {
			t.Errorf("parseClaimAnswer(%q) = %+v, want a verdict or an error", words, a)
		}

		if _, _, err := parseBoolAnswer(s, words, "recorded", "lost"); err != nil && !errors.Is(err, store.ErrUnknown) {
			t.Errorf("parseBoolAnswer(%q) = %v, want nil or ErrUnknown", words, err)
		}
		_, _ = parseUnfinishedRuns(new("j"), s, words)
		_, _ = parseAttempts(1, text)
	})
}
