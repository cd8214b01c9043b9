package store

import (
	"fmt"
	"strings"
)

// Kind identifies which part of the protocol a backend implements.
type Kind uint8

const (
	// KindLease backends implement claim, heartbeat, finish and recall, and so support takeover,
	// overlap prevention and catch-up.
	KindLease Kind = iota + 1
	// KindClaimOnly backends only decide which instance runs a slot, and keep history if they can.
	// A crashed run is lost, and there is no overlap prevention or catch-up.
	KindClaimOnly
)

// Overlap determines whether a run may start while another run of the same job holds a live lease.
type Overlap uint8

const (
	// OverlapSkip refuses a run while another run of the job holds a live lease.
	OverlapSkip Overlap = iota + 1
	// OverlapAllow lets runs of a job overlap.
	OverlapAllow
)

// Reason is why an attempt was claimed. The store records it, but it affects no decision.
type Reason uint8

const (
	ReasonScheduled Reason = iota + 1 // the slot became due
	ReasonCatchUp                     // the slot became due while no instance could run it
	ReasonTakeover                    // the previous attempt lost its lease or was released
)

// Outcome is the result that an instance reports when it finishes an attempt.
type Outcome uint8

const (
	OutcomeSuccess     Outcome = iota + 1 // the run succeeded
	OutcomeFailed                         // the run failed and is not granted again
	OutcomeInterrupted                    // the run was stopped before it completed and is not retried
	OutcomeReleased                       // the run is handed over to another instance; the attempt does not count towards MaxAttempts
)

// Status is the state of an attempt as recorded in the history.
type Status uint8

const (
	StatusRunning     Status = iota + 1 // granted and not yet ended
	StatusSuccess                       // finished without an error
	StatusFailed                        // finished with an error
	StatusInterrupted                   // taken over, handed over, closed, or stopped before it completed
)

// Verdict is the store's decision on a claim. The comment on each value lists the fields of
// [ClaimAnswer] that are set with it.
type Verdict uint8

const (
	VerdictWon        Verdict = iota + 1 // the caller may execute the run: Attempt, Token, Left
	VerdictRunning                       // another attempt of this run holds the lease: Holder, Attempt, Left
	VerdictOverlap                       // another run of this job holds a lease: Slot, Holder, Left
	VerdictFinished                      // the run has ended (claim-only: was already claimed): Status, if still recorded
	VerdictSuperseded                    // a newer slot of this job was granted first: Slot
	VerdictExhausted                     // the run has used all its attempts and is closed: Attempt
	VerdictLate                          // the claim came too late for a first attempt: By
	VerdictEarly                         // the claim came too early for a first attempt: By
)

// Clock identifies the clock by which leases and lateness are evaluated.
type Clock uint8

const (
	ClockStore Clock = iota + 1 // the store's clock; every response includes its current time in Now
	ClockNone                   // the store has no readable clock; Now is 0 in every response
)

var (
	kindNames    = enumNames[Kind]{typeName: "kind", texts: []string{"", "lease", "claim-only"}}
	overlapNames = enumNames[Overlap]{typeName: "overlap", texts: []string{"", "skip", "allow"}}
	reasonNames  = enumNames[Reason]{typeName: "reason", texts: []string{"", "scheduled", "catch-up", "takeover"}}
	outcomeNames = enumNames[Outcome]{typeName: "outcome", texts: []string{"", "success", "failed", "interrupted", "released"}}
	statusNames  = enumNames[Status]{typeName: "status", texts: []string{"", "running", "success", "failed", "interrupted"}}
	verdictNames = enumNames[Verdict]{
		typeName: "verdict",
		texts:    []string{"", "won", "running", "overlap", "finished", "superseded", "exhausted", "late", "early"},
	}
	clockNames = enumNames[Clock]{typeName: "clock", texts: []string{"", "store", "none"}}
)

func (k Kind) String() string    { return kindNames.format(k) }
func (o Overlap) String() string { return overlapNames.format(o) }
func (r Reason) String() string  { return reasonNames.format(r) }
func (o Outcome) String() string { return outcomeNames.format(o) }
func (s Status) String() string  { return statusNames.format(s) }
func (v Verdict) String() string { return verdictNames.format(v) }
func (c Clock) String() string   { return clockNames.format(c) }

// The text forms are part of the protocol, because a backend may store them.

func (o Overlap) MarshalText() ([]byte, error) { return overlapNames.marshal(o) }
func (r Reason) MarshalText() ([]byte, error)  { return reasonNames.marshal(r) }
func (o Outcome) MarshalText() ([]byte, error) { return outcomeNames.marshal(o) }
func (s Status) MarshalText() ([]byte, error)  { return statusNames.marshal(s) }
func (v Verdict) MarshalText() ([]byte, error) { return verdictNames.marshal(v) }
func (k Kind) MarshalText() ([]byte, error)    { return kindNames.marshal(k) }
func (c Clock) MarshalText() ([]byte, error)   { return clockNames.marshal(c) }

func (o *Overlap) UnmarshalText(b []byte) error { return overlapNames.parse(o, b) }
func (r *Reason) UnmarshalText(b []byte) error  { return reasonNames.parse(r, b) }
func (o *Outcome) UnmarshalText(b []byte) error { return outcomeNames.parse(o, b) }
func (s *Status) UnmarshalText(b []byte) error  { return statusNames.parse(s, b) }
func (v *Verdict) UnmarshalText(b []byte) error { return verdictNames.parse(v, b) }
func (k *Kind) UnmarshalText(b []byte) error    { return kindNames.parse(k, b) }
func (c *Clock) UnmarshalText(b []byte) error   { return clockNames.parse(c, b) }

// Status returns the status that the history records for an attempt with outcome o. A released
// attempt is recorded as [StatusInterrupted] with [Attempt.HandedOver] set.
func (o Outcome) Status() Status {
	switch o {
	case OutcomeSuccess:
		return StatusSuccess
	case OutcomeFailed:
		return StatusFailed
	default:
		return StatusInterrupted
	}
}

// enumNames holds the text forms of an enumeration, indexed by value. The value 0 means "unset" and
// is invalid.
type enumNames[T ~uint8] struct {
	typeName string
	texts    []string
}

func (n enumNames[T]) valid(v T) bool { return v != 0 && int(v) < len(n.texts) }

func (n enumNames[T]) format(v T) string {
	if !n.valid(v) {
		return fmt.Sprintf("%s(%d)", n.typeName, v)
	}
	return n.texts[v]
}

func (n enumNames[T]) marshal(v T) ([]byte, error) {
	if !n.valid(v) {
		return nil, fmt.Errorf("store: %s(%d) is not a valid value", n.typeName, v)
	}
	return []byte(n.texts[v]), nil
}

func (n enumNames[T]) parse(v *T, b []byte) error {
	for i, s := range n.texts {
		if i > 0 && s == string(b) {
			*v = T(i)
			return nil
		}
	}
	return fmt.Errorf("store: unknown %s %q; valid values are %s", n.typeName, clip(string(b)), strings.Join(n.texts[1:], ", "))
}
