package wire

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
)

// Claim encodes a claim.
func Claim(r *store.ClaimRequest) *pb.Claim {
	return &pb.Claim{
		Job:         Text(r.Job),
		SlotMs:      r.Slot,
		Id:          r.ID[:],
		After:       small(r.After),
		Instance:    Text(r.Instance),
		Reason:      pb.Reason(r.Reason),
		LeaseMs:     r.Lease.Milliseconds(),
		MaxEarlyMs:  r.MaxEarly.Milliseconds(),
		MaxLateMs:   r.MaxLate.Milliseconds(),
		Overlap:     pb.Overlap(r.Overlap),
		MaxAttempts: small(r.MaxAttempts),
		HistorySize: small(r.HistorySize),
		Fingerprint: Text(r.Fingerprint),
		Schedule:    Text(r.Schedule),
		ByHand:      r.ByHand,
	}
}

// ToClaim decodes a claim. The error is a [store.InvalidError].
func ToClaim(p *pb.Claim) (store.ClaimRequest, error) {
	r := store.ClaimRequest{
		Job:         p.GetJob(),
		Slot:        p.GetSlotMs(),
		After:       int(p.GetAfter()),
		Instance:    p.GetInstance(),
		Reason:      asked[store.Reason](p.GetReason()),
		Lease:       duration(p.GetLeaseMs()),
		MaxEarly:    duration(p.GetMaxEarlyMs()),
		MaxLate:     duration(p.GetMaxLateMs()),
		Overlap:     asked[store.Overlap](p.GetOverlap()),
		MaxAttempts: int(p.GetMaxAttempts()),
		HistorySize: int(p.GetHistorySize()),
		Fingerprint: p.GetFingerprint(),
		Schedule:    p.GetSchedule(),
		ByHand:      p.GetByHand(),
	}
	copy(r.ID[:], p.GetId())
	return r, cmp.Or(checkID(p.GetId(), false), r.Validate())
}

// Heartbeat encodes a heartbeat.
func Heartbeat(r *store.HeartbeatRequest) *pb.Heartbeat {
	return &pb.Heartbeat{Job: Text(r.Job), SlotMs: r.Slot, Token: int64(r.Token), LeaseMs: r.Lease.Milliseconds()}
}

// ToHeartbeat decodes a heartbeat. The error is a [store.InvalidError].
func ToHeartbeat(p *pb.Heartbeat) (store.HeartbeatRequest, error) {
	r := store.HeartbeatRequest{
		Job:   p.GetJob(),
		Slot:  p.GetSlotMs(),
		Token: store.Token(p.GetToken()),
		Lease: duration(p.GetLeaseMs()),
	}
	return r, r.Validate()
}

// Finish encodes a finish; its error text is cut to what a store must hold.
func Finish(r *store.FinishRequest) *pb.Finish {
	p := &pb.Finish{
		Job:     Text(r.Job),
		SlotMs:  r.Slot,
		Token:   int64(r.Token),
		Outcome: pb.Outcome(r.Outcome),
		Error:   store.CutError(r.Error),
	}
	if !r.ID.IsZero() {
		p.Id = r.ID[:]
	}
	return p
}

// ToFinish decodes a finish and cuts its error text, whoever the peer is. The
// error is a [store.InvalidError].
func ToFinish(p *pb.Finish) (store.FinishRequest, error) {
	r := store.FinishRequest{
		Job:     p.GetJob(),
		Slot:    p.GetSlotMs(),
		Token:   store.Token(p.GetToken()),
		Outcome: asked[store.Outcome](p.GetOutcome()),
		Error:   store.CutError(p.GetError()),
	}
	copy(r.ID[:], p.GetId())
	return r, cmp.Or(checkID(p.GetId(), true), r.Validate())
}

func checkID(id []byte, optional bool) error {
	if len(id) == len(store.ClaimID{}) || len(id) == 0 && optional {
		return nil
	}
	return &store.InvalidError{Field: "claim id", Value: fmt.Sprintf("%d bytes", len(id)), Rule: "16 random bytes"}
}

// ClaimResult encodes what became of a claim.
func ClaimResult(a store.ClaimAnswer, err error) *pb.ClaimResult {
	if err != nil {
		return &pb.ClaimResult{Result: &pb.ClaimResult_Error{Error: Error(err)}}
	}
	return &pb.ClaimResult{Result: &pb.ClaimResult_Answer{Answer: &pb.ClaimAnswer{
		Verdict:     pb.Verdict(a.Verdict),
		Attempt:     small(a.Attempt),
		Token:       int64(a.Token),
		LeftMs:      a.Left.Milliseconds(),
		Holder:      Text(a.Holder),
		SlotMs:      a.Slot,
		Status:      pb.Status(a.Status),
		ByMs:        a.By.Milliseconds(),
		Fingerprint: Text(a.Fingerprint),
		NowMs:       a.Now,
		Paused:      a.Paused,
	}}}
}

// ToClaimAnswer decodes a verdict. An error means that the peer breaks the
// protocol: what it did with the claim is then not known.
func ToClaimAnswer(p *pb.ClaimAnswer) (store.ClaimAnswer, error) {
	r := new(reader)
	a := store.ClaimAnswer{
		Verdict:     enum(r, "verdict", p.GetVerdict(), 1, lastVerdict),
		Status:      enum(r, "status", p.GetStatus(), 0, lastStatus),
		Attempt:     int(p.GetAttempt()),
		Token:       r.token(p.GetToken()),
		Left:        r.lease("lease left", p.GetLeftMs()),
		Holder:      p.GetHolder(),
		Slot:        p.GetSlotMs(),
		By:          duration(p.GetByMs()),
		Fingerprint: p.GetFingerprint(),
		Now:         r.time("now", p.GetNowMs()),
		Paused:      p.GetPaused(),
	}
	switch a.Verdict { // what it must carry
	case store.VerdictWon:
		r.count("won, attempt", p.GetAttempt(), 1)
	case store.VerdictRunning: // attempt 0: the claim follows one that the store does not know
		r.count("running, attempt", p.GetAttempt(), 0)
	case store.VerdictExhausted:
		r.count("exhausted, attempts", p.GetAttempt(), 1)
	case store.VerdictOverlap, store.VerdictSuperseded:
		r.time(a.Verdict.String()+", slot", a.Slot)
	case store.VerdictLate, store.VerdictEarly:
		r.atLeast(a.Verdict.String()+", by", int64(a.By), 0)
	}
	return checked(r, "answered a claim", a)
}

// HeartbeatResult encodes what became of a heartbeat.
func HeartbeatResult(a store.HeartbeatAnswer, err error) *pb.HeartbeatResult {
	if err != nil {
		return &pb.HeartbeatResult{Result: &pb.HeartbeatResult_Error{Error: Error(err)}}
	}
	return &pb.HeartbeatResult{Result: &pb.HeartbeatResult_Answer{Answer: &pb.HeartbeatAnswer{Renewed: a.Renewed, NowMs: a.Now}}}
}

// ToHeartbeatAnswer decodes its answer; see [ToClaimAnswer].
func ToHeartbeatAnswer(p *pb.HeartbeatAnswer) (store.HeartbeatAnswer, error) {
	r := new(reader)
	return checked(r, "answered a heartbeat", store.HeartbeatAnswer{Renewed: p.GetRenewed(), Now: r.time("now", p.GetNowMs())})
}

// FinishResult encodes what became of a finish.
func FinishResult(a store.FinishAnswer, err error) *pb.FinishResult {
	if err != nil {
		return &pb.FinishResult{Result: &pb.FinishResult_Error{Error: Error(err)}}
	}
	return &pb.FinishResult{Result: &pb.FinishResult_Answer{Answer: &pb.FinishAnswer{Recorded: a.Recorded, NowMs: a.Now}}}
}

// ToFinishAnswer decodes its answer; see [ToClaimAnswer].
func ToFinishAnswer(p *pb.FinishAnswer) (store.FinishAnswer, error) {
	r := new(reader)
	return checked(r, "answered a finish", store.FinishAnswer{Recorded: p.GetRecorded(), Now: r.time("now", p.GetNowMs())})
}

// Pause encodes a pause that is asked for.
func Pause(r *store.PauseRequest) *pb.Pause {
	return &pb.Pause{Job: Text(r.Job), UntilMs: r.Until, By: Text(r.By), Why: Text(r.Why)}
}

// ToPause decodes one. The error is a [store.InvalidError].
func ToPause(p *pb.Pause) (store.PauseRequest, error) {
	r := store.PauseRequest{Job: p.GetJob(), Until: p.GetUntilMs(), By: p.GetBy(), Why: p.GetWhy()}
	return r, r.Validate()
}

// PauseResult encodes what became of a pause.
func PauseResult(a store.PauseAnswer, err error) *pb.PauseResult {
	if err != nil {
		return &pb.PauseResult{Result: &pb.PauseResult_Error{Error: Error(err)}}
	}
	return &pb.PauseResult{Result: &pb.PauseResult_Answer{Answer: &pb.PauseAnswer{Pause: pause(a.Pause), NowMs: a.Now}}}
}

// ToPauseAnswer decodes its answer; see [ToClaimAnswer].
func ToPauseAnswer(p *pb.PauseAnswer) (store.PauseAnswer, error) {
	r := new(reader)
	return checked(r, "answered a pause", store.PauseAnswer{Pause: r.pause(p.GetPause()), Now: r.time("now", p.GetNowMs())})
}

// Text makes s fit for protobuf.
func Text(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

// Texts is [Text] of each.
func Texts(all []string) []string { return Each(all, func(s *string) string { return Text(*s) }) }

// Each encodes a list. What it returns may point into it.
func Each[V, P any](values []V, encode func(*V) P) []P {
	out := make([]P, len(values))
	for i := range values {
		out[i] = encode(&values[i])
	}
	return out
}

const maxMillis = math.MaxInt64 / int64(time.Millisecond)

// duration makes a duration of milliseconds; what does not fit becomes the
// nearest that does, for the bounds of the field to judge.
func duration(ms int64) time.Duration {
	return time.Duration(min(max(ms, -maxMillis), maxMillis)) * time.Millisecond
}

// small makes an int32 of a count; what does not fit becomes the nearest that
// does.
func small(n int) int32 { return int32(min(max(n, math.MinInt32), math.MaxInt32)) }

// The enumerations have the same numbers in Go and in the proto (a test holds
// them together), so that converting is a range check.

// asked decodes an enum value of a request: what is unknown becomes a value that
// Validate refuses and names.
func asked[T ~uint8, P ~int32](p P) T {
	if p < 0 || p > 255 {
		return T(255)
	}
	return T(p)
}

const (
	lastKind    = store.KindClaimOnly
	lastClock   = store.ClockNone
	lastReason  = store.ReasonTakeover
	lastStatus  = store.StatusInterrupted
	lastOverlap = store.OverlapAllow
	lastVerdict = store.VerdictEarly
)

// reader takes the values of an answer, and keeps what is wrong with the first that is out of
// its bounds.
type reader struct{ fault error }

func (r *reader) fail(err error) {
	if r.fault == nil {
		r.fault = err
	}
}

func (r *reader) atLeast(what string, n, low int64) int64 {
	if n < low {
		r.fail(fmt.Errorf("%s %d; it must be at least %d", what, n, low))
	}
	return n
}

func (r *reader) count(what string, n int32, low int64) int {
	return int(r.atLeast(what, int64(n), low))
}

func (r *reader) token(n int64) store.Token { return store.Token(r.atLeast("token", n, 0)) }

func (r *reader) lease(what string, ms int64) time.Duration {
	if most := store.MaxLease.Milliseconds(); ms < 0 || ms > most {
		r.fail(fmt.Errorf("%s %d ms; it must be 0 to %d, which is 30 days", what, ms, most))
	}
	return duration(ms)
}

func (r *reader) time(what string, ms int64) int64 {
	if ms < store.MinSlot || ms > store.MaxSlot {
		r.fail(fmt.Errorf("%s %d; it must be Unix milliseconds in the years 1 to 9999", what, ms))
	}
	return ms
}

// enum takes a value of an enumeration; first is 0 if it may be unset, else 1.
func enum[T ~uint8, P ~int32](r *reader, what string, p, first P, last T) T {
	if p < first || p > P(last) {
		r.fail(fmt.Errorf("%s %d, which this host does not know", what, p))
	}
	return T(p)
}

// checked returns the answer that was read, unless the peer broke the protocol in what it did.
func checked[A any](r *reader, did string, answer A) (none A, _ error) {
	if r.fault != nil {
		return none, fmt.Errorf("it %s with %w", did, r.fault)
	}
	return answer, nil
}
