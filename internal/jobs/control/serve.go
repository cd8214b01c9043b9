package control

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// DefaultExpiry is how long a request waits for an instance unless the requester chooses otherwise.
const DefaultExpiry = 10 * time.Minute

const (
	maxRequests = 100
	// RequestRetention is how long a request stays in the record after its run has ended.
	RequestRetention = time.Hour
	// takeoverRetention is how long the record keeps, at least, a cancellation or a re-run slot
	// that a takeover may still need.
	takeoverRetention = 7 * 24 * time.Hour
	// maxIDLead is how far a request's id may be ahead of the store's clock. Without a limit,
	// dropping one request could raise DroppedUpTo above the ids of all later requests.
	maxIDLead = time.Minute
	// maxSubmittedSize leaves room in the record for a pause and for the fields that instances set.
	maxSubmittedSize = store.MaxControlValue * 3 / 4
)

// Errors of [Namespace.Submit].
var (
	ErrRequestOpen   = errors.New("the job already has an open request for a manual run")
	ErrRequestTooOld = errors.New("the request is too old to be told apart from a repeat; send a new request")
	ErrRecordFull    = errors.New("the namespace has too many unfinished manual runs and cancellations; " +
		"wait for some to end, or withdraw a request on the status page")
)

// Submit adds a request at the store's time now. If the job already has a request with the same id,
// Submit changes nothing and returns nil. An Expires of 0 means [DefaultExpiry] from now. After an
// error, n is unchanged.
func (n *Namespace) Submit(r Request, now int64) error {
	if n.Request(r.Job, r.ID) != nil {
		return nil
	}

	if r.ID <= 0 || r.ID > now+maxIDLead.Milliseconds() {
		return fmt.Errorf("%w: request id %d; it must be the time of the request in Unix milliseconds, and the store's time is %d",
			store.ErrInvalid, r.ID, now)
	}
	if r.ID <= n.droppedUpToAt(now) {
		return ErrRequestTooOld
	}
	if open := n.OpenRequest(r.Job, now); open != nil {
		return fmt.Errorf("%w, from %q at %s; wait for that run, "+
			"or withdraw the request on the job's status page or by interrupting the anarchon trigger that made it",
			ErrRequestOpen, open.Who, store.Time(open.ID).UTC().Format(time.RFC3339))
	}

	if r.Expires == 0 {
		r.Expires = now + DefaultExpiry.Milliseconds()
	}

	next := n.Clone()
	next.Requests = append(next.Requests, r)
	if err := next.Prune(now); err != nil {
		return err
	}

	*n = next
	return nil
}

// Clone returns a copy of n whose requests and cancellations can be changed without affecting n.
func (n *Namespace) Clone() Namespace {
	c := *n
	c.Requests = slices.Clone(n.Requests)
	c.Cancellations = slices.Clone(n.Cancellations)
	return c
}

// Prune closes expired requests and drops the entries that are no longer needed. If the record is
// still too large, Prune drops closed entries early, and returns [ErrRecordFull] if that is not
// enough. Call it after adding an entry.
func (n *Namespace) Prune(now int64) error {
	defer func() { n.DroppedUpTo = n.droppedUpToAt(now) }()

	if !n.AcceptsLostPause(now) {
		n.Resumed = nil
	}

	for i := len(n.Requests) - 1; i >= 0; i-- {
		r := &n.Requests[i]
		if r.Outcome == "" && !r.OpenAt(now) {
			r.Outcome = Expired
			r.ClosedAt = r.Expires
		}
		if end := r.end(); end != 0 && now-end >= RequestRetention.Milliseconds() {
			n.dropRequest(i)
		}
	}

	n.Cancellations = slices.DeleteFunc(n.Cancellations, func(c Cancellation) bool {
		return now-c.At >= takeoverRetention.Milliseconds()
	})

	for len(n.Requests) > maxRequests {
		if !n.evictRequest(now) {
			return ErrRecordFull
		}
	}
	for len(Versioned[Namespace]{Value: *n}.Encode(NamespaceKey).Value) > maxSubmittedSize {
		if !n.evictRequest(now) && !n.evictCancellation() {
			return ErrRecordFull
		}
	}
	return nil
}

// droppedUpToAt returns the highest id that Submit refuses as too old, which is normally DroppedUpTo.
//
// An id is a time, so DroppedUpTo can lie in the future after the store's clock was set back, and
// would then refuse every request. The result is a time in the recent past instead, except during the
// last maxIDLead before the clock reaches DroppedUpTo again.
func (n *Namespace) droppedUpToAt(now int64) int64 {
	if lead := maxIDLead.Milliseconds(); n.DroppedUpTo > now+lead {
		return now - lead
	}
	return n.DroppedUpTo
}

// end returns when the request ceased to matter to instances, or 0 if it still does.
func (r *Request) end() int64 {
	if r.Outcome == Started {
		return r.EndedAt
	}
	return r.ClosedAt
}

// evictRequest drops the oldest request that has ended, or else the oldest closed request without
// which a takeover still runs the right slot. It reports whether it dropped one.
func (n *Namespace) evictRequest(now int64) bool {
	i := slices.IndexFunc(n.Requests, func(r Request) bool { return r.end() != 0 })
	if i < 0 {
		i = slices.IndexFunc(n.Requests, func(r Request) bool { return r.Outcome != "" && !r.isUnfinishedRerun(now) })
	}

	if i >= 0 {
		n.dropRequest(i)
	}
	return i >= 0
}

// evictCancellation drops the oldest acknowledged cancellation, and reports whether there was one.
func (n *Namespace) evictCancellation() bool {
	i := slices.IndexFunc(n.Cancellations, func(c Cancellation) bool { return c.AcknowledgedBy != "" })
	if i >= 0 {
		n.Cancellations = slices.Delete(n.Cancellations, i, i+1)
	}
	return i >= 0
}

func (n *Namespace) dropRequest(i int) {
	n.DroppedUpTo = max(n.DroppedUpTo, n.Requests[i].ID)
	n.Requests = slices.Delete(n.Requests, i, i+1)
}
