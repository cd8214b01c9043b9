package redisstore

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// A primary that is cut off from its replicas keeps renewing leases. Its successor has missed those
// renewals, so a claim there would take over or close a healthy run. The scheduler waits for holders
// only after an outage, but no call need fail in such a failover. One failed call would not be enough
// either, because the scheduler resends a claim if the lease that it last saw is valid.
//
// For one Lease after a failover, the backend therefore fails the claims of each job that has an expired
// lease. Other jobs and all other calls proceed, so the holder can renew or finish.

var errAwaitsHolder = errors.New("the Sentinels have elected a new primary, on which a lease of the job has expired; " +
	"claims of the job resume when the holder renews the lease, or one Lease after the failover")

// sendSentinelClaims sends the claims that endanger no run, and fails the others.
func (b *redisBackend) sendSentinelClaims(ctx context.Context, qs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	b.pools.claims.confirmPrimary(ctx)
	primary, err := b.pools.sentinels.Primary(ctx)
	if err != nil {
		return failClaims(qs, errs.NotApplied("look up the primary", err))
	}

	// The check of the leases is valid only for this primary.
	pinned := *b.pools.claims
	pinned.onlyTo = primary

	endangered, err := b.endangeredJobs(ctx, qs, primary.FailoverAt)
	if err != nil {
		// Drop the error's class, because no claim was sent even if the outcome of the read is unknown.
		return failClaims(qs, errs.NotApplied("read the leases after a failover", errors.New(err.Error())))
	}
	if len(endangered) == 0 {
		return b.sendClaimsOn(ctx, &pinned, qs)
	}

	safe := slices.DeleteFunc(slices.Clone(qs), func(q store.ClaimRequest) bool { return endangered[q.Job] })
	answers := b.sendClaimsOn(ctx, &pinned, safe)

	results := failClaims(qs, errs.NotApplied("claim", errAwaitsHolder))
	for i := range qs {
		if !endangered[qs[i].Job] {
			results[i] = answers[0]
			answers = answers[1:]
		}
	}
	return results
}

// endangeredJobs returns the jobs of qs with a lease that may have expired only because of the failover.
func (b *redisBackend) endangeredJobs(ctx context.Context, qs []store.ClaimRequest, failoverAt time.Time) (map[string]bool, error) {
	var jobs []string
	leases := map[string]time.Duration{}
	sinceFailover := time.Since(failoverAt)
	for i := range qs {
		if q := &qs[i]; sinceFailover < q.Lease {
			jobs = append(jobs, q.Job)
			leases[q.Job] = q.Lease
		}
	}
	if len(jobs) == 0 {
		return nil, nil
	}

	unfinished, err := b.Unfinished(ctx, store.UnfinishedRequest{Jobs: jobs})
	if err != nil {
		return nil, err
	}

	endangered := map[string]bool{}
	for _, run := range unfinished.Runs {
		// Allow for the claim's way to the server. A lease that is being renewed has over half of its time left.
		margin := min(b.settings.callTimeout, leases[run.Job]/2)
		if run.Open && run.Left <= margin {
			endangered[run.Job] = true
		}
	}
	return endangered, nil
}
