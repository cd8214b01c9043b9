package redisstore

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// prunedRunsPerCall is the number of deleted runs after which a script call deletes no further job.
// A job's history is always deleted in one call.
const prunedRunsPerCall = 1000

// jobDeleted is the element of PruneAnswer.Kept for a job that was not kept.
const jobDeleted store.KeepReason = 0

// Prune deletes jobs, each in one atomic step. Only strategy lease supports it. It sends one short
// script call at a time, so that other calls get a turn, and callTimeout applies to each of them.
func (b *redisBackend) Prune(ctx context.Context, q store.PruneRequest) (store.PruneAnswer, error) {
	if b.strategy.prune == nil {
		return store.PruneAnswer{}, store.ErrUnsupported
	}
	if err := q.Validate(); err != nil {
		return store.PruneAnswer{}, err
	}

	var answer store.PruneAnswer
	for len(answer.Kept) < len(q.Jobs) {
		rest := q.Jobs[len(answer.Kept):]
		some, err := b.pruneFirst(ctx, q.Before, rest[:min(len(rest), itemsPerCall)])
		if err != nil && slices.Contains(answer.Kept, jobDeleted) {
			// Use %v, not %w: some jobs were deleted, so the error must not match ErrNotApplied.
			err = fmt.Errorf("%w: redis: the prune was interrupted; repeat it: %v", store.ErrUnknown, err)
		}
		if err != nil {
			return store.PruneAnswer{}, err
		}

		answer.Kept = append(answer.Kept, some.Kept...)
		answer.Now = some.Now
	}
	return answer, nil
}

// pruneFirst makes one script call, and returns the outcomes of the first one or more jobs. Like a
// claim, it waits for replicas.
func (b *redisBackend) pruneFirst(ctx context.Context, before int64, jobs []store.PruneJob) (store.PruneAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, b.settings.callTimeout)
	defer cancel()

	reply, confirm := b.sendAndWait(ctx, b.pruneCall(before, jobs))
	if reply.err != nil {
		return store.PruneAnswer{}, b.settings.asService().explainDenial("prune", reply.err)
	}

	d := decoder{words: reply.words}
	answer := store.PruneAnswer{Now: d.number()}
	if err := rules.CheckPruneTime(answer.Now, before); err != nil && d.err == nil {
		return store.PruneAnswer{}, err
	}
	for d.more() {
		answer.Kept = append(answer.Kept, store.KeepReason(d.count()))
	}
	if d.err != nil || len(answer.Kept) == 0 || len(answer.Kept) > len(jobs) {
		return store.PruneAnswer{}, unexpectedReply(b.strategy.prune, reply.words)
	}

	if confirm != nil && slices.Contains(answer.Kept, jobDeleted) {
		b.waiter.reportPrune(confirm)
	}
	return answer, nil
}

// pruneCall returns a call of lua/prune.lua.
func (b *redisBackend) pruneCall(before int64, jobs []store.PruneJob) call {
	keys := make([]string, 0, 3*len(jobs))
	args := []any{before, prunedRunsPerCall}
	for _, j := range jobs {
		own := b.keys.leaseKeys(escape(j.Job, plainInKey))
		jobKey, historyKey := own[0], own[1]

		recordKey := jobKey // without a version, the script ignores this key
		version := ""
		if j.Record.Key != "" {
			recordKey = b.keys.control(j.Record.Key)
			version = strconv.FormatInt(j.Record.Version, 10)
		}

		keys = append(keys, jobKey, historyKey, recordKey)
		args = append(args, version, j.Record.Value)
	}
	return scriptCall(b.strategy.prune, keys, args...)
}
