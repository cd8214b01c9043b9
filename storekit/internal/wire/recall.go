package wire

import (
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
	return r.unfinishedAnswer(readList(r, p.GetRuns(), r.decodeRun), p.GetNowMs())
}

func (r *reader) decodeRun(p *pb.UnfinishedRun) store.UnfinishedRun {
	return r.run(store.UnfinishedRun{
		Job:     p.GetJob(),
		Slot:    p.GetSlotMs(),
		Attempt: int(p.GetAttempt()),
		Open:    p.GetOpen(),
		Holder:  p.GetHolder(),
		Token:   store.Token(p.GetToken()),
		Left:    duration(p.GetLeftMs()),
		Counted: int(p.GetCounted()),
		Newest:  p.GetNewestMs(),
		End:     p.GetEndMs(),
		ByHand:  p.GetByHand(),
	})
}

// HistoryAnswer encodes a page of history.
func HistoryAnswer(a store.HistoryAnswer) *pb.RecallResult {
	p := &pb.HistoryAnswer{Attempts: Each(a.Attempts, encodeAttempt), Next: []byte(a.Next), NowMs: a.Now}
	return &pb.RecallResult{Result: &pb.RecallResult_History{History: p}}
}

// ToHistoryAnswer decodes a page of history. An error means that the peer violated the protocol.
func ToHistoryAnswer(p *pb.HistoryAnswer) (store.HistoryAnswer, error) {
	r := new(reader)
	attempts := readList(r, p.GetAttempts(), func(p *pb.Attempt) store.Attempt { return r.attempt(r.toAttempt(p)) })
	return r.historyAnswer(attempts, string(p.GetNext()), p.GetNowMs())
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

func (r *reader) toAttempt(p *pb.Attempt) store.Attempt {
	return store.Attempt{
		Slot:       p.GetSlotMs(),
		Attempt:    int(p.GetAttempt()),
		Token:      store.Token(p.GetToken()),
		Instance:   p.GetInstance(),
		Reason:     answerEnum[store.Reason](r, "reason", p.GetReason()),
		Status:     answerEnum[store.Status](r, "status", p.GetStatus()),
		HandedOver: p.GetHandedOver(),
		StartedAt:  p.GetStartedMs(),
		EndedAt:    p.GetEndedMs(),
		Error:      p.GetError(),
		ByHand:     p.GetByHand(),
	}
}

// Unfinished encodes a recall of unfinished runs.
func Unfinished(r store.UnfinishedRequest) *pb.Recall {
	return &pb.Recall{What: &pb.Recall_Unfinished{Unfinished: &pb.RecallUnfinished{Jobs: Texts(r.Jobs)}}}
}

// ToUnfinished decodes a recall of unfinished runs.
func ToUnfinished(p *pb.RecallUnfinished) store.UnfinishedRequest {
	return store.UnfinishedRequest{Jobs: p.GetJobs()}
}

// History encodes a recall of a job's history.
func History(r store.HistoryRequest) *pb.Recall {
	return &pb.Recall{What: &pb.Recall_History{History: &pb.RecallHistory{
		Job: Text(r.Job), Limit: clampInt32(r.Limit), Page: []byte(r.Page),
	}}}
}

// ToHistory decodes a recall of a job's history.
func ToHistory(p *pb.RecallHistory) store.HistoryRequest {
	return store.HistoryRequest{Job: p.GetJob(), Limit: int(p.GetLimit()), Page: string(p.GetPage())}
}

// Jobs encodes a recall of jobs.
func Jobs(r store.JobsRequest) *pb.Recall {
	p := &pb.RecallJobs{Jobs: Texts(r.Jobs), Limit: clampInt32(r.Limit), Page: []byte(r.Page), OpenSlotMs: r.OpenSlot}
	return &pb.Recall{What: &pb.Recall_Jobs{Jobs: p}}
}

// ToJobs decodes a recall of jobs.
func ToJobs(p *pb.RecallJobs) store.JobsRequest {
	return store.JobsRequest{Jobs: p.GetJobs(), Limit: int(p.GetLimit()), Page: string(p.GetPage()), OpenSlot: p.GetOpenSlotMs()}
}

// JobsAnswer encodes a page of job states.
func JobsAnswer(a store.JobsAnswer) *pb.RecallResult {
	p := &pb.JobsAnswer{
		Jobs:     Each(a.Jobs, encodeJob),
		Next:     []byte(a.Next),
		NowMs:    a.Now,
		Filtered: a.Filtered,
		Open:     Texts(a.Open),
	}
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
	return r.jobsAnswer(store.JobsAnswer{
		Jobs:     readList(r, p.GetJobs(), r.decodeJob),
		Next:     string(p.GetNext()),
		Now:      p.GetNowMs(),
		Filtered: p.GetFiltered(),
		Open:     p.GetOpen(),
	})
}

func (r *reader) decodeJob(p *pb.JobState) store.JobState {
	s := store.JobState{
		Job:         p.GetJob(),
		Granted:     p.GetGranted(),
		Newest:      p.GetNewestMs(),
		Unfinished:  p.GetUnfinished(),
		Last:        r.toAttempt(p.GetLast()),
		End:         p.GetEndMs(),
		Schedule:    p.GetSchedule(),
		Lease:       duration(p.GetLeaseMs()),
		Overlap:     answerEnum[store.Overlap](r, "overlap", p.GetOverlap()),
		MaxAttempts: int(p.GetMaxAttempts()),
		Fingerprint: p.GetFingerprint(),
		HistorySize: int(p.GetHistorySize()),
		Pause:       toPause(p.GetPause()),
	}
	return r.job(s, p.GetLast() != nil, p.GetPause() != nil)
}

func encodePause(p store.Pause) *pb.JobPause {
	if p == (store.Pause{}) {
		return nil
	}
	return &pb.JobPause{FromMs: p.From, UntilMs: p.Until, By: Text(p.By), Why: Text(p.Why)}
}

func toPause(p *pb.JobPause) store.Pause {
	return store.Pause{From: p.GetFromMs(), Until: p.GetUntilMs(), By: p.GetBy(), Why: p.GetWhy()}
}
