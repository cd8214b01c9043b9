package wire

import (
	"fmt"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
)

// Prune encodes a request to delete jobs.
func Prune(r store.PruneRequest) *pb.PruneRequest {
	return &pb.PruneRequest{BeforeMs: r.Before, Jobs: Each(r.Jobs, encodePruneJob)}
}

func encodePruneJob(j *store.PruneJob) *pb.PruneJob {
	p := &pb.PruneJob{Job: Text(j.Job)}
	if j.Record != (store.ControlRecord{}) {
		p.Record = encodeControlRecord(&j.Record)
	}
	return p
}

// ToPrune decodes a request to delete jobs. The error is a [store.InvalidError].
func ToPrune(p *pb.PruneRequest) (store.PruneRequest, error) {
	r := store.PruneRequest{Before: p.GetBeforeMs()}
	for _, j := range p.GetJobs() {
		r.Jobs = append(r.Jobs, store.PruneJob{Job: j.GetJob(), Record: toControlRecord(j.GetRecord())})
	}
	return r, r.Validate()
}

// PruneResponse encodes the answer to a request to delete jobs, or its error.
func PruneResponse(a store.PruneAnswer, err error) *pb.PruneResponse {
	if err != nil {
		return &pb.PruneResponse{Result: &pb.PruneResponse_Error{Error: Error(err)}}
	}

	p := &pb.PruneAnswer{NowMs: a.Now}
	for _, reason := range a.Kept {
		p.Kept = append(p.Kept, pb.KeepReason(clampInt32(int(reason))))
	}
	return &pb.PruneResponse{Result: &pb.PruneResponse_Answer{Answer: p}}
}

// ToPruneAnswer decodes the answer to req. An error means that the peer violated the protocol. An
// unknown reason is accepted, because a newer plugin may keep a job for a reason of its own.
func ToPruneAnswer(req store.PruneRequest, p *pb.PruneAnswer) (store.PruneAnswer, error) {
	r := new(reader)
	a := store.PruneAnswer{Now: r.time("now", p.GetNowMs())}
	for _, reason := range p.GetKept() {
		if reason < 0 {
			r.fail(fmt.Errorf("the reason %d; it must not be negative", reason))
		}
		a.Kept = append(a.Kept, store.KeepReason(reason))
	}

	if len(a.Kept) != len(req.Jobs) {
		r.fail(fmt.Errorf("%d outcomes for %d jobs", len(a.Kept), len(req.Jobs)))
	}
	return checked(r, "answered a prune", a)
}
