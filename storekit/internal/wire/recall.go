package wire

import (
	"errors"
	"fmt"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
)

// UnfinishedAnswer encodes what is unfinished.
func UnfinishedAnswer(a store.UnfinishedAnswer) *pb.RecallResult {
	p := &pb.UnfinishedAnswer{Runs: Each(a.Runs, run), NowMs: a.Now}
	return &pb.RecallResult{Result: &pb.RecallResult_Unfinished{Unfinished: p}}
}

func run(r *store.UnfinishedRun) *pb.UnfinishedRun {
	return &pb.UnfinishedRun{
		Job:      Text(r.Job),
		SlotMs:   r.Slot,
		Attempt:  small(r.Attempt),
		Open:     r.Open,
		Holder:   Text(r.Holder),
		Token:    int64(r.Token),
		LeftMs:   r.Left.Milliseconds(),
		Counted:  small(r.Counted),
		NewestMs: r.Newest,
		EndMs:    r.End,
		ByHand:   r.ByHand,
	}
}

// ToUnfinishedAnswer decodes one. An error means that the peer breaks the
// protocol.
func ToUnfinishedAnswer(p *pb.UnfinishedAnswer) (store.UnfinishedAnswer, error) {
	r := new(reader)
	return checked(r, "recalled unfinished runs", store.UnfinishedAnswer{Runs: list(r, p.GetRuns(), r.run), Now: r.time("now", p.GetNowMs())})
}

func (r *reader) run(p *pb.UnfinishedRun) store.UnfinishedRun {
	r.fail(store.CheckName("job", p.GetJob()))
	return store.UnfinishedRun{
		Job:     p.GetJob(),
		Slot:    r.time("slot", p.GetSlotMs()),
		Attempt: r.count("attempt", p.GetAttempt(), 1),
		Open:    p.GetOpen(),
		Holder:  p.GetHolder(),
		Token:   r.token(p.GetToken()),
		Left:    r.lease("lease left", p.GetLeftMs()),
		Counted: r.count("counted", p.GetCounted(), 0),
		Newest:  r.time("newest slot", p.GetNewestMs()),
		End:     r.time("end of the lease", p.GetEndMs()),
		ByHand:  p.GetByHand(),
	}
}

// HistoryAnswer encodes a page of history.
func HistoryAnswer(a store.HistoryAnswer) *pb.RecallResult {
	p := &pb.HistoryAnswer{Attempts: Each(a.Attempts, attempt), Next: []byte(a.Next), NowMs: a.Now}
	return &pb.RecallResult{Result: &pb.RecallResult_History{History: p}}
}

// ToHistoryAnswer decodes one. An error means that the peer breaks the protocol.
func ToHistoryAnswer(p *pb.HistoryAnswer) (store.HistoryAnswer, error) {
	r := new(reader)
	a := store.HistoryAnswer{Attempts: list(r, p.GetAttempts(), r.attempt), Next: string(p.GetNext()), Now: r.time("now", p.GetNowMs())}
	return checked(r, "recalled history", a)
}

func attempt(t *store.Attempt) *pb.Attempt {
	return &pb.Attempt{
		SlotMs:     t.Slot,
		Attempt:    small(t.Attempt),
		Token:      int64(t.Token),
		Instance:   Text(t.Instance),
		Reason:     pb.Reason(t.Reason),
		Status:     pb.Status(t.Status),
		HandedOver: t.HandedOver,
		StartedMs:  t.StartedAt,
		EndedMs:    t.EndedAt,
		Error:      Text(t.Error),
		ByHand:     t.ByHand,
	}
}

func (r *reader) attempt(p *pb.Attempt) store.Attempt {
	return store.Attempt{
		Slot:       r.time("slot", p.GetSlotMs()),
		Attempt:    r.count("attempt", p.GetAttempt(), 1),
		Token:      r.token(p.GetToken()),
		Instance:   p.GetInstance(),
		Reason:     enum(r, "reason", p.GetReason(), 0, lastReason),
		Status:     enum(r, "status", p.GetStatus(), 1, lastStatus),
		HandedOver: p.GetHandedOver(),
		StartedAt:  r.time("start", p.GetStartedMs()),
		EndedAt:    r.time("end", p.GetEndedMs()),
		Error:      p.GetError(),
		ByHand:     p.GetByHand(),
	}
}

// Unfinished encodes a recall of unfinished runs.
func Unfinished(r store.UnfinishedRequest) *pb.Recall {
	return &pb.Recall{What: &pb.Recall_Unfinished{Unfinished: &pb.RecallUnfinished{Jobs: Texts(r.Jobs)}}}
}

// ToUnfinished decodes one. The error is a [store.InvalidError].
func ToUnfinished(p *pb.RecallUnfinished) (store.UnfinishedRequest, error) {
	r := store.UnfinishedRequest{Jobs: p.GetJobs()}
	return r, r.Validate()
}

// History encodes a recall of a job's history.
func History(r store.HistoryRequest) *pb.Recall {
	return &pb.Recall{What: &pb.Recall_History{History: &pb.RecallHistory{
		Job: Text(r.Job), Limit: small(r.Limit), Page: []byte(r.Page),
	}}}
}

// ToHistory decodes one. The error is a [store.InvalidError].
func ToHistory(p *pb.RecallHistory) (store.HistoryRequest, error) {
	r := store.HistoryRequest{Job: p.GetJob(), Limit: int(p.GetLimit()), Page: string(p.GetPage())}
	return r, r.Validate()
}

// Jobs encodes a recall of jobs.
func Jobs(r store.JobsRequest) *pb.Recall {
	return &pb.Recall{What: &pb.Recall_Jobs{Jobs: &pb.RecallJobs{Jobs: Texts(r.Jobs), Limit: small(r.Limit), Page: []byte(r.Page)}}}
}

// ToJobs decodes one. The error is a [store.InvalidError].
func ToJobs(p *pb.RecallJobs) (store.JobsRequest, error) {
	r := store.JobsRequest{Jobs: p.GetJobs(), Limit: int(p.GetLimit()), Page: string(p.GetPage())}
	return r, r.Validate()
}

// JobsAnswer encodes what a store knows of jobs.
func JobsAnswer(a store.JobsAnswer) *pb.RecallResult {
	p := &pb.JobsAnswer{Jobs: Each(a.Jobs, job), Next: []byte(a.Next), NowMs: a.Now}
	return &pb.RecallResult{Result: &pb.RecallResult_Jobs{Jobs: p}}
}

func job(s *store.JobState) *pb.JobState {
	p := &pb.JobState{
		Job:         Text(s.Job),
		Granted:     s.Granted,
		NewestMs:    s.Newest,
		Unfinished:  s.Unfinished,
		EndMs:       s.End,
		Schedule:    Text(s.Schedule),
		LeaseMs:     s.Lease.Milliseconds(),
		Overlap:     pb.Overlap(s.Overlap),
		MaxAttempts: small(s.MaxAttempts),
		Fingerprint: Text(s.Fingerprint),
		HistorySize: small(s.HistorySize),
		Pause:       pause(s.Pause),
	}
	if s.Last != (store.Attempt{}) {
		p.Last = attempt(&s.Last)
	}
	return p
}

// ToJobsAnswer decodes one. An error means that the peer breaks the protocol.
func ToJobsAnswer(p *pb.JobsAnswer) (store.JobsAnswer, error) {
	r := new(reader)
	a := store.JobsAnswer{Jobs: list(r, p.GetJobs(), r.job), Next: string(p.GetNext()), Now: r.time("now", p.GetNowMs())}
	return checked(r, "recalled jobs", a)
}

func (r *reader) job(p *pb.JobState) store.JobState {
	r.fail(store.CheckName("job", p.GetJob()))
	s := store.JobState{
		Job:         p.GetJob(),
		Granted:     p.GetGranted(),
		Newest:      r.time("newest slot", p.GetNewestMs()),
		Unfinished:  p.GetUnfinished(),
		End:         r.time("end of the lease", p.GetEndMs()),
		Schedule:    p.GetSchedule(),
		Lease:       r.lease("lease", p.GetLeaseMs()),
		Overlap:     enum(r, "overlap", p.GetOverlap(), 0, lastOverlap),
		MaxAttempts: r.count("max attempts", p.GetMaxAttempts(), 0),
		Fingerprint: p.GetFingerprint(),
		HistorySize: r.count("history size", p.GetHistorySize(), 0),
		Pause:       r.pause(p.GetPause()),
	}
	if p.GetLast() != nil {
		s.Last = r.attempt(p.GetLast())
	}
	if !s.Granted && p.GetPause() == nil {
		r.fail(errors.New("nothing granted and no pause; it must be left out"))
	}
	return s
}

func pause(p store.Pause) *pb.JobPause {
	if p == (store.Pause{}) {
		return nil
	}
	return &pb.JobPause{FromMs: p.From, UntilMs: p.Until, By: Text(p.By), Why: Text(p.Why)}
}

func (r *reader) pause(p *pb.JobPause) store.Pause {
	from, until := r.time("beginning of the pause", p.GetFromMs()), r.time("end of the pause", p.GetUntilMs())
	return store.Pause{From: from, Until: until, By: p.GetBy(), Why: p.GetWhy()}
}

// list takes the items of a recall, before its other values.
func list[P, V any](r *reader, items []P, take func(P) V) (values []V) {
	for i, p := range items {
		if values = append(values, take(p)); r.fault != nil {
			r.fault = fmt.Errorf("item %d, which has %w", i, r.fault)
			break
		}
	}
	return values
}
