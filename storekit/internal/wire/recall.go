package wire

import (
	"errors"
	"fmt"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
)

// UnfinishedAnswer encodes a list of unfinished runs.
func UnfinishedAnswer(a store.UnfinishedAnswer) *pb.RecallResult {
	p := &pb.UnfinishedAnswer{Runs: Each(a.Runs, encodeRun), NowMs: a.Now}
	return &pb.RecallResult{Result: &pb.RecallResult_Unfinished{Unfinished: p}}
}

func encodeRun(r *store.UnfinishedRun) *pb.UnfinishedRun {
	return &pb.UnfinishedRun{
		Job:      Text(r.Job),
		SlotMs:   r.Slot,
		Attempt:  clampInt32(r.Attempt),
		Open:     r.Open,
		Holder:   Text(r.Holder),
		Token:    int64(r.Token),
		LeftMs:   r.Left.Milliseconds(),
		Counted:  clampInt32(r.Counted),
		NewestMs: r.Newest,
		EndMs:    r.End,
		ByHand:   r.ByHand,
	}
}

// ToUnfinishedAnswer decodes a list of unfinished runs. An error means that the peer violated the
// protocol.
func ToUnfinishedAnswer(p *pb.UnfinishedAnswer) (store.UnfinishedAnswer, error) {
	r := new(reader)
	return checked(r, "recalled unfinished runs", store.UnfinishedAnswer{Runs: decodeList(r, p.GetRuns(), r.run), Now: r.time("now", p.GetNowMs())})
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
	p := &pb.HistoryAnswer{Attempts: Each(a.Attempts, encodeAttempt), Next: []byte(a.Next), NowMs: a.Now}
	return &pb.RecallResult{Result: &pb.RecallResult_History{History: p}}
}

// ToHistoryAnswer decodes a page of history. An error means that the peer violated the protocol.
func ToHistoryAnswer(p *pb.HistoryAnswer) (store.HistoryAnswer, error) {
	r := new(reader)
	a := store.HistoryAnswer{Attempts: decodeList(r, p.GetAttempts(), r.attempt), Next: string(p.GetNext()), Now: r.time("now", p.GetNowMs())}
	return checked(r, "recalled history", a)
}

func encodeAttempt(t *store.Attempt) *pb.Attempt {
	return &pb.Attempt{
		SlotMs:     t.Slot,
		Attempt:    clampInt32(t.Attempt),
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

// ToUnfinished decodes a recall of unfinished runs. The error is a [store.InvalidError].
func ToUnfinished(p *pb.RecallUnfinished) (store.UnfinishedRequest, error) {
	r := store.UnfinishedRequest{Jobs: p.GetJobs()}
	return r, r.Validate()
}

// History encodes a recall of a job's history.
func History(r store.HistoryRequest) *pb.Recall {
	return &pb.Recall{What: &pb.Recall_History{History: &pb.RecallHistory{
		Job: Text(r.Job), Limit: clampInt32(r.Limit), Page: []byte(r.Page),
	}}}
}

// ToHistory decodes a recall of a job's history. The error is a [store.InvalidError].
func ToHistory(p *pb.RecallHistory) (store.HistoryRequest, error) {
	r := store.HistoryRequest{Job: p.GetJob(), Limit: int(p.GetLimit()), Page: string(p.GetPage())}
	return r, r.Validate()
}

// Jobs encodes a recall of jobs.
func Jobs(r store.JobsRequest) *pb.Recall {
	return &pb.Recall{What: &pb.Recall_Jobs{Jobs: &pb.RecallJobs{Jobs: Texts(r.Jobs), Limit: clampInt32(r.Limit), Page: []byte(r.Page)}}}
}

// ToJobs decodes a recall of jobs. The error is a [store.InvalidError].
func ToJobs(p *pb.RecallJobs) (store.JobsRequest, error) {
	r := store.JobsRequest{Jobs: p.GetJobs(), Limit: int(p.GetLimit()), Page: string(p.GetPage())}
	return r, r.Validate()
}

// JobsAnswer encodes a page of job states.
func JobsAnswer(a store.JobsAnswer) *pb.RecallResult {
	p := &pb.JobsAnswer{Jobs: Each(a.Jobs, encodeJob), Next: []byte(a.Next), NowMs: a.Now}
	return &pb.RecallResult{Result: &pb.RecallResult_Jobs{Jobs: p}}
}

func encodeJob(s *store.JobState) *pb.JobState {
	p := &pb.JobState{
		Job:         Text(s.Job),
		Granted:     s.Granted,
		NewestMs:    s.Newest,
		Unfinished:  s.Unfinished,
		EndMs:       s.End,
		Schedule:    Text(s.Schedule),
		LeaseMs:     s.Lease.Milliseconds(),
		Overlap:     pb.Overlap(s.Overlap),
		MaxAttempts: clampInt32(s.MaxAttempts),
		Fingerprint: Text(s.Fingerprint),
		HistorySize: clampInt32(s.HistorySize),
		Pause:       encodePause(s.Pause),
	}
	if s.Last != (store.Attempt{}) {
		p.Last = encodeAttempt(&s.Last)
	}
	return p
}

// ToJobsAnswer decodes a page of job states. An error means that the peer violated the protocol.
func ToJobsAnswer(p *pb.JobsAnswer) (store.JobsAnswer, error) {
	r := new(reader)
	a := store.JobsAnswer{Jobs: decodeList(r, p.GetJobs(), r.job), Next: string(p.GetNext()), Now: r.time("now", p.GetNowMs())}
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
		r.fail(errors.New("nothing granted and no pause; such a job must be omitted"))
	}
	return s
}

func encodePause(p store.Pause) *pb.JobPause {
	if p == (store.Pause{}) {
		return nil
	}
	return &pb.JobPause{FromMs: p.From, UntilMs: p.Until, By: Text(p.By), Why: Text(p.Why)}
}

func (r *reader) pause(p *pb.JobPause) store.Pause {
	from, until := r.time("beginning of the pause", p.GetFromMs()), r.time("end of the pause", p.GetUntilMs())
	return store.Pause{From: from, Until: until, By: p.GetBy(), Why: p.GetWhy()}
}

// decodeList decodes the items of a recall answer. Call it before decoding other fields, because it
// attributes any error in r to the current item.
func decodeList[P, V any](r *reader, items []P, take func(P) V) (values []V) {
	for i, p := range items {
		if values = append(values, take(p)); r.err != nil {
			r.err = fmt.Errorf("item %d, which has %w", i, r.err)
			break
		}
	}
	return values
}
