package natsstore

import (
	"context"
	"strconv"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// A server that cannot read an older block of a stream, as when it has no file descriptor left,
// reports the block's subjects as empty to a read. NATS 2.15.3 then also accepts a publish that
// requires an empty subject, which grants a slot again with claims, and gets no response with lease.
// The server counts the messages of each subject in memory, so both strategies request that count first.

// unreadableAdvice is the remedy for a message that the server counts, but does not return.
const unreadableAdvice = "if this persists, check the server's log and its limit of open files"

// punctualMargin is how far from its slot a claim may be sent without a count. A rival's claim is
// then so recent that the running server still has its subject in memory, for two minutes.
const punctualMargin = 10 * time.Second

// countResult reports whether a subject has a message.
type countResult struct {
	hasMessage bool
	err        error // matches store.ErrNotApplied
}

// countMessages counts the messages of the subjects in one pipelined batch, and returns the results
// in the same order.
func (a *api) countMessages(ctx context.Context, stream string, subjects ...string) []countResult {
	requests := make([]request, len(subjects))
	for i, subject := range subjects {
		requests[i] = request{
			subject: a.prefix + "STREAM.INFO." + stream,
			data:    []byte(`{"subjects_filter":` + strconv.Quote(subject) + `}`),
		}
	}

	all := make([]countResult, len(subjects))
	for i, r := range a.link.exchange(ctx, requests) {
		info, err := parseResponse(r)
		all[i].hasMessage = len(info.State.Subjects) > 0
		all[i].err = setUpOrReadError("count messages in stream "+stream, err)
	}
	return all
}

// countLateSlots counts the messages of each first attempt that is not punctual. subjects and the
// results have the indexes of qs, and the results of the other claims are zero.
func (b *claimOnlyBackend) countLateSlots(ctx context.Context, stream string, qs []store.ClaimRequest, subjects []string) []countResult {
	var late []int
	var lateSubjects []string
	for item, q := range qs {
		if q.After == 0 && time.Since(store.Time(q.Slot)).Abs() > punctualMargin {
			late = append(late, item)
			lateSubjects = append(lateSubjects, subjects[item])
		}
	}

	all := make([]countResult, len(qs))
	for n, count := range b.api.countMessages(ctx, stream, lateSubjects...) {
		b.streamCache.invalidateIfMissing(count.err)
		all[late[n]] = count
	}
	return all
}

// checkAbsent returns nil if key has no record, and records.ErrChanged if it has a readable one.
func (c *cells) checkAbsent(ctx context.Context, key string) error {
	count := c.countMessages(ctx, c.stream, c.root+key)[0]
	if !count.hasMessage {
		return count.err
	}

	if err := c.unchangedByRead(ctx, key, 0); err != nil {
		return err
	}
	return notApplied("record %s of stream %s has just been deleted, or the server cannot read it; %s", key, c.stream, unreadableAdvice)
}
