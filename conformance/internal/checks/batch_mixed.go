package checks

import (
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

const causeSharedSettings = "the settings of one claim, such as HistorySize or MaxLate, are used for its whole batch"

// checkMixedBatches sends the claims of jobs with different settings in one call, as a scheduler
// does. Each claim must have the same effect as if it were sent alone.
func checkMixedBatches(r *kit.Run, c *kit.Client) {
	send := c.Batches().Claim
	if send == nil {
		return
	}

	// The jobs at both ends of the batch keep one run, and their MaxLate is less than the age of the
	// middle job's slots. Their own slots lie in the middle of MaxLate, in case a clock has been set.
	const maxLate = time.Hour
	base := time.Now().Add(r.Skew() - maxLate/2).UnixMilli()
	strictClaim := func(name string, slot int) store.ClaimRequest {
		req := with(r.Ask(r.Job(name), 0, "a"), at(base+int64(slot)), leaseOf(kit.Long/2), allow, maxAttempts(1), keeping(1))
		req.MaxLate = maxLate
		req.Schedule = "every 30s"
		req.Fingerprint = req.Schedule
		return req
	}

	const slots = 3
	job := r.Job("middle")
	var claims []store.ClaimRequest
	for slot := range slots {
		claims = []store.ClaimRequest{strictClaim("first", slot), r.Ask(job, slot, "a"), strictClaim("last", slot)}
		isWon := func(a store.ClaimAnswer) bool {
			if a.Verdict == store.VerdictLate {
				r.Blame(causeSharedSettings)
			}
			return a.Verdict == store.VerdictWon
		}

		for i, result := range wantBatch(r, "claims with different settings", "won", send, claims, isWon) {
			g := kit.Grant{Claimed: kit.Claimed{ClaimAnswer: result.Answer}, Req: claims[i]}
			c.Record(g, store.OutcomeSuccess, "")
		}
	}

	if r.Description().History {
		if n := len(c.History(job)); n < slots {
			r.Blame(causeSharedSettings)
			r.Fatalf("history of a job with HistorySize %d whose claims were batched with claims of HistorySize 1: "+
				"want %d attempts, got %d",
				claims[1].HistorySize, slots, n)
		}
	}

	_, err := store.Jobs(r.Context(), c.Store(), store.JobsRequest{Jobs: []string{job}})
	if !errors.Is(err, store.ErrUnsupported) {
		for _, req := range claims {
			wantOwnSettings(r, c, req)
		}
	}
}

// wantOwnSettings sends a batched claim again, alone and for another job, and fails unless recall
// returns the same settings for both jobs. The comparison allows a backend to omit a setting.
func wantOwnSettings(r *kit.Run, c *kit.Client, batched store.ClaimRequest) {
	alone := batched
	alone.Job += " alone"
	alone.ID = store.NewClaimID()
	complete(c, alone)

	settings := func(job string) string {
		s := c.Job(job)
		return fmt.Sprintf("Lease %v, Overlap %v, MaxAttempts %d, HistorySize %d, Schedule %q, Fingerprint %q",
			s.Lease, s.Overlap, s.MaxAttempts, s.HistorySize, s.Schedule, s.Fingerprint)
	}
	if got, want := settings(batched.Job), settings(alone.Job); got != want {
		r.Blame(causeSharedSettings)
		r.Fatalf("a claim in a batch must store the same settings as a claim that is sent alone\n  want %s\n  got  %s", want, got)
	}
}
