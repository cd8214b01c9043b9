package conformance

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// wantBlamed fails unless the check failed conclusively, with a likely cause that contains cause.
func wantBlamed(t *testing.T, res kit.Result, cause string) {
	t.Helper()
	if res.Outcome != kit.Fail || res.Inconclusive {
		t.Fatalf("want a conclusive failure, got\n%s", res.Text())
	}
	if !strings.Contains(res.Cause, cause) {
		t.Errorf("Cause = %q, want it to contain %q", res.Cause, cause)
	}
}

func TestRecordBugsAreNamedAtAnyDistance(t *testing.T) {
	kitTest(t)
	t.Parallel()
	causes := map[string]string{
		"pause-undoes-finish":    "without the job's lock",
		"key-12-hour-clock":      "12-hour clock",
		"key-without-month":      "omits a part of the date",
		"record-split-at-spaces": "split at a separator",
	}

	all := mutants.List()
	for name, cause := range causes {
		m := all[slices.IndexFunc(all, func(m mutants.Mutant) bool { return m.Name == name })]
		c, _ := checks.Get(m.Check)
		for _, latency := range []time.Duration{0, time.Millisecond, 150 * time.Millisecond} {
			t.Run(name+"/"+latency.String(), func(t *testing.T) {
				setting := mutantSetting(m, 0)
				setting.Lag = func() time.Duration { return latency }
				wantBlamed(t, runAsUser(t, 0, c, 0, func() kit.Subject { return m.Open(setting) }), cause)
			})
		}
	}
}

func TestClaimOnlyStoreMayRefuseSlotsOfEarlierDays(t *testing.T) {
	kitTest(t)
	t.Parallel()
	c, _ := checks.Get("names/far-slots")
	setting := mutants.Setting{ClaimOnly: model.ClaimOnly{NoClock: true, Memory: store.Memory{Runs: 2}}}

	refuseOldSlots := func(ctx context.Context, request any, do func(context.Context) (any, error)) (any, error) {
		if req, ok := request.(store.ClaimRequest); ok {
			if age := time.Since(store.Time(req.Slot)); age > 72*time.Hour {
				return store.ClaimAnswer{Verdict: store.VerdictLate, By: age}, nil
			}
		}
		return do(ctx)
	}
	res := runAsUser(t, 0, c, 0, func() kit.Subject {
		s := mutants.Model(store.KindClaimOnly, model.NoFault, setting).(*inprocess.Memory)
		s.Front = func(behind store.Store) store.Store { return &wrap.Store{To: behind, By: refuseOldSlots} }
		return s
	})

	if res.Outcome != kit.Pass {
		t.Errorf("want a pass, got\n%s", res.Text())
	}
}

// batchingSubject is a subject whose processes accept batches of claims. share copies settings from
// the first claim of a batch to each claim.
type batchingSubject struct {
	*inprocess.Memory
	share func(req *store.ClaimRequest, first store.ClaimRequest)
}

func (s batchingSubject) Open(ctx context.Context, namespace string) (kit.Process, error) {
	p, err := s.Memory.Open(ctx, namespace)
	return &batchingProcess{Process: p, subject: s}, err
}

type batchingProcess struct {
	kit.Process
	subject batchingSubject
}

func (p *batchingProcess) Jobs(ctx context.Context, req store.JobsRequest) (store.JobsAnswer, error) {
	return store.Jobs(ctx, p.Process, req)
}

func (p *batchingProcess) Batches() store.Batches {
	claim := func(ctx context.Context, reqs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
		results := make([]store.Result[store.ClaimAnswer], len(reqs))
		for i, req := range reqs {
			p.subject.share(&req, reqs[0])
			results[i].Answer, results[i].Err = p.Claim(ctx, req)
		}
		return results
	}
	return store.Batches{Of: p, Claim: claim}
}

func TestBatchWithSettingsOfFirstClaim(t *testing.T) {
	kitTest(t)
	t.Parallel()
	type request = store.ClaimRequest
	tests := []struct {
		shared string
		kind   store.Kind
		share  func(req *request, first request)
	}{
		{"nothing", store.KindLease, func(*request, request) {}},
		{"nothing", store.KindClaimOnly, func(*request, request) {}},
		{"HistorySize", store.KindLease, func(req *request, first request) { req.HistorySize = first.HistorySize }},
		{"HistorySize", store.KindClaimOnly, func(req *request, first request) { req.HistorySize = first.HistorySize }},
		{"MaxLate", store.KindLease, func(req *request, first request) { req.MaxLate = first.MaxLate }},
		{"MaxLate", store.KindClaimOnly, func(req *request, first request) { req.MaxLate = first.MaxLate }},
		{"MaxAttempts", store.KindLease, func(req *request, first request) { req.MaxAttempts = first.MaxAttempts }},
		{"Lease", store.KindLease, func(req *request, first request) { req.Lease = first.Lease }},
		{"Overlap", store.KindLease, func(req *request, first request) { req.Overlap = first.Overlap }},
		{"Schedule", store.KindLease, func(req *request, first request) { req.Schedule = first.Schedule }},
	}

	c, _ := checks.Get("batch/many-at-once")
	for _, tt := range tests {
		t.Run(tt.kind.String()+"/"+tt.shared, func(t *testing.T) {
			res := runAsUser(t, 0, c, 0, func() kit.Subject {
				correct := mutants.Model(tt.kind, model.NoFault, mutants.Setting{ClaimOnly: bounded})
				return batchingSubject{Memory: correct.(*inprocess.Memory), share: tt.share}
			})

			if tt.shared != "nothing" {
				wantBlamed(t, res, "used for its whole batch")
			} else if res.Outcome != kit.Pass {
				t.Errorf("want a pass, got\n%s", res.Text())
			}
		})
	}
}
