package storekit

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
)

// A later slot or attempt must have a greater token. In the names of the cases, "less" and "the same"
// compare the new grant's token with the earlier one.
func TestGrantsThatContradictEachOther(t *testing.T) {
	type won struct {
		slot    int64
		attempt int
		token   store.Token
	}
	for _, test := range []struct {
		name   string
		before []won
		now    won
		broken bool
	}{
		{"the first", nil, won{slot: 10, attempt: 1, token: 100}, false},
		{"repeated", []won{{10, 1, 100}}, won{slot: 10, attempt: 1, token: 100}, false},
		{"a later slot", []won{{10, 1, 100}}, won{slot: 20, attempt: 1, token: 101}, false},
		{"a takeover", []won{{10, 1, 100}}, won{slot: 10, attempt: 2, token: 101}, false},
		{"an older slot, received late", []won{{20, 1, 200}}, won{slot: 10, attempt: 1, token: 100}, false},
		{"an older attempt, received late", []won{{10, 2, 200}}, won{slot: 10, attempt: 1, token: 100}, false},
		{"a store from a backup", []won{{20, 3, 200}}, won{slot: 10, attempt: 1, token: 900}, false},
		{"and what follows there", []won{{20, 3, 200}, {10, 1, 900}}, won{slot: 10, attempt: 2, token: 901}, false},
		{"below one that was ahead", []won{{99, 1, 990}}, won{slot: 20, attempt: 1, token: 991}, false},
		{"the one ahead, repeated", []won{{99, 1, 990}, {20, 1, 991}}, won{slot: 99, attempt: 1, token: 990}, false},
		{"after the one ahead, less", []won{{99, 1, 990}, {20, 1, 991}}, won{slot: 109, attempt: 1, token: 989}, true},
		{"a later slot, less", []won{{10, 1, 100}}, won{slot: 20, attempt: 1, token: 99}, true},
		{"a later slot, the same", []won{{10, 1, 100}}, won{slot: 20, attempt: 1, token: 100}, true},
		{"a takeover, less", []won{{10, 1, 100}}, won{slot: 10, attempt: 2, token: 99}, true},
		{"a takeover, the same", []won{{10, 1, 100}}, won{slot: 10, attempt: 2, token: 100}, true},
		{"the same attempt, less", []won{{10, 1, 100}}, won{slot: 10, attempt: 1, token: 99}, true},
		{"after an older one was received late", []won{{20, 1, 200}, {10, 1, 100}}, won{slot: 30, attempt: 1, token: 150}, true},
		{"no fencing", []won{{10, 1, 100}}, won{slot: 20, attempt: 1, token: 0}, false},
	} {
		var g grantChecker
		for _, w := range append(test.before, test.now) {
			req := claim("a")
			req.Slot = w.slot
			err := g.check(req, store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: w.attempt, Token: w.token, Left: time.Second})
			if last := w == test.now; (err != nil) != (test.broken && last) {
				t.Errorf("%s: slot %d, attempt %d, token %d: %v", test.name, w.slot, w.attempt, w.token, err)
			}
		}
	}
}

func TestGrantsAreBounded(t *testing.T) {
	g := grantChecker{last: map[string]grant{}}
	for i := range maxGrants + 10 {
		req := claim(fmt.Sprint("job ", i))
		if err := g.check(req, store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Token: 1, Left: time.Second}); err != nil {
			t.Fatal(err)
		}
	}
	if len(g.last) != maxGrants {
		t.Errorf("%d jobs are tracked; want at most %d", len(g.last), maxGrants)
	}
}

// If a plugin's tokens decrease, or it grants a run without a lease, the claim fails with
// ErrUnknown and the error names the plugin.
func TestGrantsThatBreakTheProtocol(t *testing.T) {
	service := described(pb.Kind_KIND_LEASE)
	c := overPipe(t, service)
	if _, err := c.Describe(t.Context()); err != nil {
		t.Fatal(err)
	}

	now := time.Now().UnixMilli()
	claimWithAnswer := func(slot int64, a *pb.ClaimAnswer) error {
		a.Verdict = pb.Verdict_VERDICT_WON
		a.Attempt = 1
		a.NowMs = now
		service.claims = func(*pb.ClaimRequest) (*pb.ClaimResponse, error) {
			return &pb.ClaimResponse{Results: []*pb.ClaimResult{{Result: &pb.ClaimResult_Answer{Answer: a}}}}, nil
		}
		req := claim("a")
		req.Slot = slot
		_, err := c.Claim(t.Context(), req)
		return err
	}

	if err := claimWithAnswer(1000, &pb.ClaimAnswer{Token: now - 5, LeftMs: 0}); err != nil {
		t.Errorf("repeated claim of a 5 ms old grant whose lease has expired: %v", err)
	}
	for want, err := range map[string]error{
		"with lease left 0":                  claimWithAnswer(2000, &pb.ClaimAnswer{Token: now}),
		"its fencing tokens do not increase": claimWithAnswer(3000, &pb.ClaimAnswer{Token: now - 6, LeftMs: 1000}),
	} {
		if !store.IsUnknown(err) {
			t.Errorf("%v; want unknown, with %q", err, want)
			continue
		}
		wantErrorText(t, err, want, "breaks the protocol")
		if prefix := "plugin inprocess: claim: "; !strings.HasPrefix(err.Error(), prefix) {
			t.Errorf("error %q; want the prefix %q", err, prefix)
		}
	}
}

// A claim-only backend has no leases and may grant slots in any order, so its grants are not
// checked, even if this client never called Describe.
func TestGrantsOfAClaimOnlyPlugin(t *testing.T) {
	for _, describe := range []bool{false, true} {
		service := described(pb.Kind_KIND_CLAIM_ONLY)
		c := overPipe(t, service)
		if describe {
			if _, err := c.Describe(t.Context()); err != nil {
				t.Fatal(err)
			}
		}

		now := time.Now().UnixMilli()
		for i, slot := range []int64{2000, 1000, 3000} {
			service.claims = func(*pb.ClaimRequest) (*pb.ClaimResponse, error) {
				a := &pb.ClaimAnswer{Verdict: pb.Verdict_VERDICT_WON, Attempt: 1, Token: now + int64(i), NowMs: now + int64(i)}
				return &pb.ClaimResponse{Results: []*pb.ClaimResult{{Result: &pb.ClaimResult_Answer{Answer: a}}}}, nil
			}
			req := claim("a")
			req.Slot = slot
			if _, err := c.Claim(t.Context(), req); err != nil {
				t.Errorf("described %v, slot %d, grant %d: %v", describe, slot, i, err)
			}
		}
	}
}

// described is a plugin whose Describe reports the given kind.
func described(kind pb.Kind) *scriptedServer {
	return &scriptedServer{describe: &pb.DescribeResponse{Result: &pb.DescribeResponse_Description{Description: &pb.Description{
		Kind: kind, Clock: pb.Clock_CLOCK_STORE, Memory: &pb.Memory{Forever: true}, Product: "fake 1", Format: 1,
	}}}}
}
