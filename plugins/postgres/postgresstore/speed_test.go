package postgresstore

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/budget"
)

// meter measures the server CPU time of the single connection that a backend uses for sequential
// calls.
type meter struct {
	*Backend
	a   *admin
	pid int
}

func newMeter(t testing.TB, set settings, how func(testing.TB, settings, ...func(*Backend)) *Backend) *meter {
	set.poolSize, set.heartbeatPoolSize = 1, 1
	m := &meter{Backend: how(t, set), a: newAdmin(t, set)}
	m.pid = serverPID(t, m.Backend)
	return m
}

func (m *meter) spent() time.Duration {
	m.a.t.Helper()
	first, _, _ := strings.Cut(get[string](m.a, "SELECT pg_read_file('/proc/' || $1::text || '/schedstat')", strconv.Itoa(m.pid)), " ")
	n, err := strconv.ParseInt(first, 10, 64)
	if err != nil {
		m.a.t.Fatal(err)
	}
	return time.Duration(n)
}

func (m *meter) of(do func()) time.Duration {
	before := m.spent()
	do()
	return m.spent() - before
}

// TestBudgetOfVerbs compares the server CPU time of each operation with that of the first release,
// alternating on one server. It measures the first release both on its own schema and on the
// current one.
func TestBudgetOfVerbs(t *testing.T) {
	budget.Only(t)
	const turns, jobs = 11, 64
	slot := time.Now().UnixMilli()
	for _, size := range []int{1, 64} {
		// Use a schema for each, because dead rows are not vacuumed during the test.
		old := testSettings(t)
		old.noCreate = true
		createRevision1(t, old)
		meters := []*meter{newMeter(t, old, openFirst), newMeter(t, testSettings(t), open), newMeter(t, testSettings(t), openFirst)}
		taken := make([]map[string][]float64, len(meters)) // µs per item
		for turn := range turns {
			for i := range meters {
				i = (i + turn) % len(meters)
				slot++
				for verb, d := range meters[i].day(jobs, size, slot) {
					if taken[i] == nil {
						taken[i] = map[string][]float64{}
					}
					taken[i][verb] = append(taken[i][verb], float64(d.Nanoseconds())/1000/jobs)
				}
			}
		}
		for _, verb := range []string{"claim", "refused claim", "heartbeat", "finish"} {
			was, is, mixed := budget.Median(taken[0][verb]), budget.Median(taken[1][verb]), budget.Median(taken[2][verb])
			budget.Row(t, "postgres", fmt.Sprintf("server's processor for a %s in a batch of %d, against the first release", verb, size), is/was, "×", budget.AtMost(1.05),
				fmt.Sprintf("current plugin %.1f µs; first release %.1f µs on its own schema and %.1f µs on the current schema", is, was, mixed))
		}
	}
}

// day performs one run of each of the given number of jobs, with one batch per operation.
func (m *meter) day(jobs, size int, slot int64) map[string]time.Duration {
	t := m.a.t
	qs := claims(jobs, slot)
	var beats []store.HeartbeatRequest
	var ends []store.FinishRequest
	for i := range qs {
		qs[i].HistorySize, qs[i].MaxEarly, qs[i].MaxLate, qs[i].Fingerprint = 5, store.MaxBound, store.MaxBound, "fingerprint"
	}
	claim := func(want store.Verdict) func() {
		return func() {
			for some := range slices.Chunk(qs, size) {
				for i, r := range m.ClaimBatch(t.Context(), some) {
					if r.Err != nil || r.Answer.Verdict != want {
						t.Fatalf("%+v, %v", r.Answer, r.Err)
					}
					if want == store.VerdictWon {
						beats = append(beats, store.HeartbeatRequest{Job: some[i].Job, Slot: slot, Token: r.Answer.Token, Lease: time.Minute})
						ends = append(ends, store.FinishRequest{Job: some[i].Job, Slot: slot, Token: r.Answer.Token, Outcome: store.OutcomeSuccess})
					}
				}
			}
		}
	}
	taken := map[string]time.Duration{"claim": m.of(claim(store.VerdictWon))}
	for i := range qs {
		qs[i].ID = store.NewClaimID()
	}
	taken["refused claim"] = m.of(claim(store.VerdictRunning))
	taken["heartbeat"] = m.of(func() {
		for some := range slices.Chunk(beats, size) {
			m.HeartbeatBatch(t.Context(), some)
		}
	})
	taken["finish"] = m.of(func() {
		for some := range slices.Chunk(ends, size) {
			m.FinishBatch(t.Context(), some)
		}
	})
	return taken
}

// Reading the state of many jobs is cheap, and reading one job is much cheaper than a refused
// claim.
func TestBudgetOfJobs(t *testing.T) {
	budget.Only(t)
	set := testSettings(t)
	m := newMeter(t, set, open)
	const jobs, size = 10_000, 500
	slot := time.Now().UnixMilli()
	for run := range int64(3) {
		for from := 0; from < jobs; from += size {
			qs := claims(size, slot+run)
			for i := range qs {
				qs[i].Job, qs[i].MaxEarly, qs[i].Schedule = fmt.Sprintf("reports/customer-%d", from+i), store.MaxBound, "0 * * * * Europe/Athens"
				qs[i].Overlap = store.OverlapAllow
			}
			var ends []store.FinishRequest
			for i, r := range m.ClaimBatch(t.Context(), qs) {
				if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
					t.Fatalf("%+v, %v", r.Answer, r.Err)
				}
				ends = append(ends, store.FinishRequest{Job: qs[i].Job, Slot: slot + run, Token: r.Answer.Token, Outcome: store.OutcomeSuccess})
			}
			m.FinishBatch(t.Context(), ends)
		}
	}
	m.a.exec("VACUUM ANALYZE job, attempt")
	all := func() {
		a, err := m.Jobs(t.Context(), store.JobsRequest{Limit: jobs})
		if err != nil || len(a.Jobs) != jobs || a.Next != "" {
			t.Fatalf("%d jobs, next %q, %v", len(a.Jobs), a.Next, err)
		}
	}
	var names []string
	for i := range jobs {
		names = append(names, fmt.Sprintf("reports/customer-%d", i))
	}
	named := func() {
		for some := range slices.Chunk(names, 1000) {
			if a, err := m.Jobs(t.Context(), store.JobsRequest{Jobs: some}); err != nil || len(a.Jobs) != len(some) {
				t.Fatalf("%d jobs, %v", len(a.Jobs), err)
			}
		}
	}
	const requests = 300
	one := func() {
		for i := range requests {
			if a, err := m.Jobs(t.Context(), store.JobsRequest{Jobs: names[i : i+1]}); err != nil || len(a.Jobs) != 1 {
				t.Fatalf("%+v, %v", a, err)
			}
		}
	}
	lost := func() {
		for i := range requests {
			q := raceClaim(names[i], slot+2)
			mustClaim(t, m.Backend, q, store.VerdictFinished)
		}
	}
	var taken [4][]float64
	for range 9 {
		for i, do := range []func(){all, named, one, lost} {
			taken[i] = append(taken[i], m.of(do).Seconds()*1000)
		}
	}
	budget.Row(t, "postgres", "server's processor for a page of 10 000 jobs", budget.Median(taken[0]), "ms", budget.AtMost(50), "")
	budget.Row(t, "postgres", "server's processor for 10 000 jobs by name", budget.Median(taken[1]), "ms", budget.AtMost(50), "a thousand a call")
	// For single requests the overhead of the call dominates: even SELECT 1 costs a third of a
	// claim.
	each, alone, claim := budget.Median(taken[1])/jobs*1000, budget.Median(taken[2])/requests*1000, budget.Median(taken[3])/requests*1000
	budget.Row(t, "postgres", "server CPU time per job in a request for 1000 jobs, against a refused claim", each/claim, "×", budget.AtMost(0.1),
		fmt.Sprintf("%.1f µs; single job %.1f µs; the claim %.1f µs", each, alone, claim))
}
