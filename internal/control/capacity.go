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
	needed := slices.DeleteFunc(slices.Clone(n.Requests), func(r Request) bool { return !r.OpenAt(now) && !r.isUnfinishedRerun(now) })
	return len(needed) < maxBatchRequests && encodedSize(needed) < maxBatchSize
}

// isUnfinishedRerun reports whether a takeover may still need the request, to run the right slot.
func (r *Request) isUnfinishedRerun(now int64) bool {
	return r.Outcome == Started && r.EndedAt == 0 && r.Rerun != 0 && now-r.ClosedAt < takeoverRetention.Milliseconds()
}

// UnfinishedReruns returns the started re-runs that are not known to have ended. They cannot be
// dropped to make room.
func (n *Namespace) UnfinishedReruns(now int64) []Request {
	return slices.DeleteFunc(slices.Clone(n.Requests), func(r Request) bool { return !r.isUnfinishedRerun(now) })
}
