package control

import (
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
)

// The share of the record that a batch of requests may fill. The rest stays free for other
// operators' requests and cancellations.
const (
	maxBatchRequests = maxRequests * 4 / 5
	maxBatchSize     = store.MaxControlValue / 2
)

// HasRoomForBatch reports whether one more request of a batch may be submitted.
func (n *Namespace) HasRoomForBatch(now int64) bool {
	canBeDropped := func(r Request) bool { return !r.OpenAt(now) && !r.isUnfinishedRerun(now) }
	needed := slices.DeleteFunc(slices.Clone(n.Requests), canBeDropped)
	return len(needed) < maxBatchRequests && encodedSize(needed) < maxBatchSize
}

// isUnfinishedRerun reports whether r has started a re-run that may not have ended. An instance that
// takes that run over needs the request to know which slot the run repeats.
func (r *Request) isUnfinishedRerun(now int64) bool {
	mayBeRunning := r.Outcome == Started && r.EndedAt == 0
	isRetained := now-r.ClosedAt < takeoverRetention.Milliseconds()
	return r.Rerun != 0 && mayBeRunning && isRetained
}

// UnfinishedReruns returns the started re-runs that are not known to have ended. They cannot be
// dropped to make room.
func (n *Namespace) UnfinishedReruns(now int64) []Request {
	return slices.DeleteFunc(slices.Clone(n.Requests), func(r Request) bool { return !r.isUnfinishedRerun(now) })
}
