package record

import (
	"context"
	"slices"
	"strconv"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// ClaimBatch judges claims, those of many jobs in one step.
func (b *backend) ClaimBatch(ctx context.Context, qs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	return batch(ctx, b, qs, claims)
}

// HeartbeatBatch renews leases, those of many jobs in one step.
func (b *backend) HeartbeatBatch(ctx context.Context, qs []store.HeartbeatRequest) []store.Result[store.HeartbeatAnswer] {
	return batch(ctx, b, qs, heartbeats)
}

// FinishBatch ends attempts, those of many jobs in one step.
func (b *backend) FinishBatch(ctx context.Context, qs []store.FinishRequest) []store.Result[store.FinishAnswer] {
	return batch(ctx, b, qs, finishes)
}

func (b *backend) Claim(ctx context.Context, q store.ClaimRequest) (store.ClaimAnswer, error) {
	r := b.ClaimBatch(ctx, []store.ClaimRequest{q})[0]
	return r.Answer, r.Err
}

func (b *backend) Heartbeat(ctx context.Context, q store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
	r := b.HeartbeatBatch(ctx, []store.HeartbeatRequest{q})[0]
	return r.Answer, r.Err
}

func (b *backend) Finish(ctx context.Context, q store.FinishRequest) (store.FinishAnswer, error) {
	r := b.FinishBatch(ctx, []store.FinishRequest{q})[0]
	return r.Answer, r.Err
}

// A claim needs to know if its id stands for another job, and how its run ended. The id is
// locked too: two jobs that are claimed with it at the same moment have different locks.
var claims = verb[store.ClaimRequest, store.ClaimAnswer]{
	name: "claim",
	job:  func(q *store.ClaimRequest) string { return q.Job },
	slot: func(q *store.ClaimRequest) int64 { return q.Slot },
	id:   func(q *store.ClaimRequest) store.ClaimID { return q.ID },
	judge: func(s *step, p *page, q *store.ClaimRequest) (store.ClaimAnswer, error) {
		if err := s.checkID(q.ID, p); err != nil {
			return store.ClaimAnswer{}, err
		}
		ended, err := s.ended(p, q.Slot)
		if err != nil {
			return store.ClaimAnswer{}, err
		}
		answer, err := p.Claim(s.now, q, ended)
		if answer.Verdict == store.VerdictWon {
			s.won[q.ID] = p.name
		}
		return answer, err
	},
	accepts: func(a store.ClaimAnswer) bool { return a.Verdict == store.VerdictWon },
}

// ended returns the last attempt of a run that ended, as far as a claim looks at it, if the history
// has it. As a rule the job's record tells.
func (s *step) ended(p *page, slot int64) (*rules.Attempt, error) {
	switch {
	case !p.Granted || slot > p.Newest || p.Run(slot) != nil:
		return nil, nil
	case slot == p.Newest && p.outcome.Token == p.LastToken: // by slot and by token the last to be dropped
		return &rules.Attempt{Entry: rules.Entry{Status: p.outcome.Status}}, nil
	case !s.has(lastUnder(slotPrefix(p.key, slot), 1)):
		return nil, nil
	}
	// Decode only the last attempt: a cell may have placeholders for the earlier ones.
	dropped := s.trim(p)
	for _, a := range slices.Backward(p.over()) {
		if a.Slot == slot && !slices.Contains(dropped, runKey(p.key, slot, a.Attempt)) {
			return a, nil
		}
	}
	keys := p.read.keys(slotPrefix(p.key, slot))
	if len(keys) == 0 || slices.Contains(dropped, keys[len(keys)-1]) {
		return nil, nil
	}
	return p.read.attempt(keys[len(keys)-1])
}

// checkID refuses a claim id that is held for another job.
func (s *step) checkID(id store.ClaimID, p *page) (err error) {
	job := s.won[id]
	if key := s.space.claim(id); job == "" && s.read[key] != nil {
		job, err = claimedFor(Record{key, s.read[key]})
	}
	if job == "" || job == p.name {
		return err
	}
	if other := s.pages[s.space.job(job)]; other != nil && !other.Holds(id) {
		return nil // it was given back in this step
	}
	return rules.UsedID(id, "for job "+strconv.Quote(job))
}

var heartbeats = verb[store.HeartbeatRequest, store.HeartbeatAnswer]{
	name: "heartbeat",
	job:  func(q *store.HeartbeatRequest) string { return q.Job },
	judge: func(s *step, p *page, q *store.HeartbeatRequest) (store.HeartbeatAnswer, error) {
		return p.Heartbeat(s.now, q), nil
	},
	accepts: func(a store.HeartbeatAnswer) bool { return a.Renewed },
}

// A finish may end a run, and then the oldest is dropped. Only a stale one asks for an
// attempt that is over.
var finishes = verb[store.FinishRequest, store.FinishAnswer]{
	name:  "finish",
	job:   func(q *store.FinishRequest) string { return q.Job },
	trims: true,
	judge: func(s *step, p *page, q *store.FinishRequest) (store.FinishAnswer, error) {
		if a := p.Run(q.Slot); a != nil && a.Token == q.Token {
			return p.Finish(s.now, q, a), nil
		}
		if !p.Granted || !s.has(under(slotPrefix(p.key, q.Slot), store.MaxHistory)) {
			return p.Finish(s.now, q, nil), nil
		}
		past, err := s.past(p, q.Slot)
		if err != nil {
			return store.FinishAnswer{}, err
		}
		for _, a := range past {
			if a.Token == q.Token {
				return p.Finish(s.now, q, a), nil
			}
		}
		return p.Finish(s.now, q, nil), nil
	},
	accepts: func(a store.FinishAnswer) bool { return a.Recorded },
	shorten: func(q *store.FinishRequest) bool {
		text := []rune(q.Error)
		q.Error = string(text[:len(text)/2])
		return len(text) > 0
	},
}

// Pause pauses a job, or ends its pause.
func (b *backend) Pause(ctx context.Context, q store.PauseRequest) (store.PauseAnswer, error) {
	r := batch(ctx, b, []store.PauseRequest{q}, pauses)[0]
	return r.Answer, r.Err
}

var pauses = verb[store.PauseRequest, store.PauseAnswer]{
	name: "pause",
	job:  func(q *store.PauseRequest) string { return q.Job },
	judge: func(s *step, p *page, q *store.PauseRequest) (store.PauseAnswer, error) {
		return p.SetPause(s.now, q), nil
	},
	// A job that was never paused may have no record, and resuming it depends on no write.
	accepts: func(a store.PauseAnswer) bool { return a.Pause.Until != 0 },
}
