package checks

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// errorChecks tests invalid requests and cancelled calls.
var errorChecks = []kit.Check{{
	ID:       "errors/claim-bounds",
	Promises: []string{"R-ERROR-1"},
	Says: "a claim with one field just out of bounds is invalid, the error names the field, and nothing is written; " +
		"the same claim with values just within bounds is granted its full lease",
	Causes: "a bound is not validated, or only the store rejects the value; " +
		"the error has the wrong class; a month in milliseconds overflows 32 bits",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		job := r.Job("j")
		good := r.Ask(job, 0, "a")

		jobField := func(c *store.ClaimRequest) *string { return &c.Job }
		wantEachInvalid(r, "a claim", good, badClaims(), jobField, procs[0].TryClaim)
		if r.Description().History {
			wantUntouched(r, procs[1], job, nil, "an invalid claim")
		}

		// Reuse the claim id, to show that the invalid claims stored nothing.
		good.Lease = store.MaxLease
		good.MaxEarly = store.MaxBound
		good.MaxLate = store.MaxBound
		good.MaxAttempts = store.MaxAttemptsCap
		good.HistorySize = store.MaxHistory
		good.Fingerprint = strings.Repeat("x", store.MaxFingerprint)

		g := procs[1].Win(good)
		if r.Leases() {
			wantRunning(r, procs[0], g.Next("b"), g)
		}
		procs[0].Record(g, store.OutcomeSuccess, "")
	},
}, {
	ID:       "errors/finish-bounds",
	Promises: []string{"R-ERROR-1"},
	Says:     "a finish with one field outside its bounds is invalid, names the field, and leaves the attempt open",
	Causes:   "an unknown outcome is recorded as interrupted",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		g := procs[0].Win(r.Ask(r.Job("j"), 0, "a"))
		good := g.End(store.OutcomeSuccess, "")

		badFields := []invalidField[store.FinishRequest]{
			{"slot", func(f *store.FinishRequest) { f.Slot = store.MaxSlot + 1 }},
			{"token", func(f *store.FinishRequest) { f.Token = -1 }},
			{"outcome", func(f *store.FinishRequest) { f.Outcome = 0 }},
			{"outcome", func(f *store.FinishRequest) { f.Outcome = 5 }},
		}
		jobField := func(f *store.FinishRequest) *string { return &f.Job }
		wantEachInvalid(r, "a finish", good, badFields, jobField, procs[0].TryFinish)

		procs[1].Refused(rivalClaim(r, g, "b"), takenVerdict(r))
		procs[1].Record(g, store.OutcomeSuccess, "")
	},
}, {
	ID:       "errors/heartbeat-bounds",
	Promises: []string{"R-ERROR-1"},
	Says:     "a heartbeat with one field outside its bounds is invalid, names the field, and renews nothing",
	Causes:   "a lease of 0 ends the lease; a month in milliseconds overflows 32 bits",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		g := procs[0].Win(r.Ask(r.Job("j"), 0, "a"))
		good := g.Beat(store.MaxLease)

		badFields := []invalidField[store.HeartbeatRequest]{
			{"slot", func(h *store.HeartbeatRequest) { h.Slot = store.MaxSlot + 1 }},
			{"token", func(h *store.HeartbeatRequest) { h.Token = -1 }},
			{"lease", func(h *store.HeartbeatRequest) { h.Lease = 0 }},
			{"lease", func(h *store.HeartbeatRequest) { h.Lease = store.MaxLease + time.Millisecond }},
		}
		jobField := func(h *store.HeartbeatRequest) *string { return &h.Job }
		wantEachInvalid(r, "a heartbeat", good, badFields, jobField, procs[0].TryHeartbeat)
		wantRunning(r, procs[1], g.Next("b"), g)

		g = procs[0].Renew(g, store.MaxLease)
		wantRunning(r, procs[1], g.Next("b"), g)
	},
}, {
	ID:       "errors/recall-bounds",
	Promises: []string{"R-ERROR-1"},
	Says: "a history request with a limit of 0 or 10,001, " +
		"and a recall with an invalid job name, fail as invalid and name the field",
	Causes: "a limit of 0 is treated as unlimited",
	Do: func(r *kit.Run) {
		c := r.Open(1)[0]
		for _, limit := range []int{0, -1, store.MaxHistory + 1} {
			_, err := c.TryHistory(store.HistoryRequest{Job: r.Job("j"), Limit: limit})
			wantInvalid(r, "a history with a bad limit", "limit", err)
		}

		for _, name := range badNames {
			_, err := c.TryHistory(store.HistoryRequest{Job: name, Limit: 1})
			wantInvalid(r, "the history of a job with a bad name", "job", err)
			if r.Leases() {
				_, err = c.TryUnfinished(r.Job("j"), name)
				wantInvalid(r, "recall of a job with a bad name", "job", err)
			}
		}
	},
}, {
	ID:       "errors/unknown-run",
	Promises: []string{"R-TOKEN-3", "R-FINISH-3"},
	Says:     "a heartbeat or finish for a job or slot that was never granted returns lost and writes nothing",
	Causes:   "a missing record is reported as an error; the write creates the record",
	Applies:  promise.Lease,
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		for _, known := range []bool{false, true} {
			job := r.Job("unknown")
			var before []store.Attempt
			if known {
				job = r.Job("known")
				procs[0].Win(r.Ask(job, 5, "a"))
				before = procs[0].History(job)
			}

			ghost := kit.Grant{Req: r.Ask(job, 6, "ghost")}
			for _, token := range []store.Token{0, 1, 1 << 40} {
				ghost.Token = token
				procs[0].BeatLost(ghost.Beat(kit.Long), "of a run that was never granted")
				for _, outcome := range allOutcomes {
					procs[1].FinishLost(ghost.End(outcome, "ghost"), "of a run that was never granted")
				}
			}
			wantUntouched(r, procs[1], job, before, "a call for a run that was never granted")

			want := store.VerdictWon
			if known {
				want = store.VerdictOverlap
			}
			procs[1].Refused(ghost.Req, want)
		}
	},
}, {
	ID:       "errors/cut-off",
	Promises: []string{"R-ERROR-3", "R-CLAIM-2"},
	Says: "the caller cancels claims at random points: " +
		"each claim returns a response, an unknown error, or not applied, in which case nothing was written; " +
		"a retry with the same claim id wins, and there is one attempt",
	Causes: "an error after the write is reported as not applied; " +
		"a cancelled call is reported as invalid; the interrupted step keeps its lock",
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		claims := sentClaims{when: "that the caller cancelled"}
		span := claimSpan(r, procs[0], 5*time.Millisecond)
		for n := range 30 {
			req := r.Ask(r.Job(fmt.Sprintf("j%d", n)), 0, "a")
			ctx, cancel := r.Within(upTo(r, span))
			a, err := procs[0].TryClaimContext(ctx, req)
			cancel()
			claims.all = append(claims.all, sentClaim{req: req, answer: a, err: err})
		}

		claims.verify(r, procs[1])
	},
}, {
	ID:       "errors/cancelled",
	Promises: []string{"R-ERROR-3", "R-CLAIM-2"},
	Says: "a claim with an already cancelled context returns within two seconds; " +
		"after calls are cancelled in flight, a second process and the first can use the same jobs within 30 seconds",
	Causes: "the context is not passed on; a cancelled call does not release its lock, " +
		"transaction or connection, for example because the cleanup uses the cancelled context",
	Alone: true, // a leaked lock can block the whole store
	Do: func(r *kit.Run) {
		procs := r.Open(2)
		ctx, cancel := context.WithCancel(r.Context())
		cancel()

		var latencies []time.Duration
		for n := range 5 {
			req := r.Ask(r.Job(fmt.Sprintf("j%d", n)), 0, "a")
			start := time.Now()
			_, err := procs[0].TryClaimContext(ctx, req)
			if took := time.Since(start); took > 2*time.Second {
				r.Overdue("a claim with a cancelled context must return within 2s, but took %v", kit.Wait(took))
			}
			if err != nil && errors.Is(err, store.ErrInvalid) {
				r.Fatalf("a claim with a cancelled context must not fail as invalid; got %v", err)
			}

			g := procs[0].Win(req)
			latencies = append(latencies, g.Returned.Sub(g.Called))
			procs[1].Refused(kit.Grant{Req: req}.Next("b"), takenVerdict(r))
		}

		wantNoLeaks(r, procs[0], procs[1], latencies)
	},
}}

// wantInvalid fails unless err matches store.ErrInvalid and names the field.
func wantInvalid(r *kit.Run, what, field string, err error) {
	switch {
	case !errors.Is(err, store.ErrInvalid):
		r.Unexpected(err, "%s: want store.ErrInvalid, got %v", what, err)
	case !strings.Contains(err.Error(), field):
		r.Fatalf("%s: the error must name the field %q; got %q", what, field, err)
	}
}

// invalidField is a way to make a request invalid: set gives the named field an invalid value.
type invalidField[Q any] struct {
	field string
	set   func(*Q)
}

// wantEachInvalid sends copies of a valid request with one invalid field each, including each of
// badNames as the job. Every copy must fail as invalid and name the field.
func wantEachInvalid[Q, A any](r *kit.Run, what string, good Q, faults []invalidField[Q], job func(*Q) *string, send func(Q) (A, error)) {
	for _, name := range badNames {
		faults = append(faults, invalidField[Q]{field: "job", set: func(q *Q) { *job(q) = name }})
	}

	for _, fault := range faults {
		req := good
		fault.set(&req)
		_, err := send(req)
		wantInvalid(r, what+" with a bad "+fault.field, fault.field, err)
	}
}

func badClaims() []invalidField[store.ClaimRequest] {
	type q = *store.ClaimRequest
	return []invalidField[store.ClaimRequest]{
		{"slot", func(c q) { c.Slot = store.MinSlot - 1 }},
		{"slot", func(c q) { c.Slot = store.MaxSlot + 1 }},
		{"claim id", func(c q) { c.ID = store.ClaimID{} }},
		{"after", func(c q) { c.After = -1 }},
		{"instance", func(c q) { c.Instance = "" }},
		{"instance", func(c q) { c.Instance = strings.Repeat("x", store.MaxNameBytes+1) }},
		{"instance", func(c q) { c.Instance = "\xff" }},
		{"reason", func(c q) { c.Reason = 0 }},
		{"reason", func(c q) { c.Reason = 99 }},
		{"lease", func(c q) { c.Lease = 0 }},
		{"lease", func(c q) { c.Lease = time.Millisecond - 1 }},
		{"lease", func(c q) { c.Lease = -time.Second }},
		{"lease", func(c q) { c.Lease = store.MaxLease + time.Millisecond }},
		{"max early", func(c q) { c.MaxEarly = -time.Millisecond }},
		{"max early", func(c q) { c.MaxEarly = store.MaxBound + time.Millisecond }},
		{"max late", func(c q) { c.MaxLate = -time.Millisecond }},
		{"max late", func(c q) { c.MaxLate = store.MaxBound + time.Millisecond }},
		{"overlap", func(c q) { c.Overlap = 0 }},
		{"overlap", func(c q) { c.Overlap = 3 }},
		{"max attempts", func(c q) { c.MaxAttempts = 0 }},
		{"max attempts", func(c q) { c.MaxAttempts = store.MaxAttemptsCap + 1 }},
		{"history size", func(c q) { c.HistorySize = 0 }},
		{"history size", func(c q) { c.HistorySize = store.MaxHistory + 1 }},
		{"fingerprint", func(c q) { c.Fingerprint = strings.Repeat("x", store.MaxFingerprint+1) }},
		{"fingerprint", func(c q) { c.Fingerprint = "\xff" }},
	}
}

// badNames are invalid job names.
var badNames = []string{
	"",
	strings.Repeat("x", store.MaxNameBytes+1),
	strings.Repeat("x", 100_000),
	"\xff",
	"a\xc3",
	strings.Repeat("é", store.MaxNameBytes/2) + "x",
}
