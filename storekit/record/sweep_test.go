package record

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/modelwalk"
)

// snapshotStore is a router without a queue, so its sweeps use the claim ids.
type snapshotStore struct {
	*memory
	requests  int          // calls of Read
	bytesRead int          // keys and data that Read returned
	onRead    func() error // if not nil, called before each Read
}

var _ router = (*snapshotStore)(nil)

func (s *snapshotStore) Read(ctx context.Context, ranges []Range) ([]Record, int64, error) {
	s.requests++
	if s.onRead != nil {
		if err := s.onRead(); err != nil {
			return nil, 0, err
		}
	}

	found, now, err := s.memory.Read(ctx, ranges)
	for _, r := range found {
		s.bytesRead += len(r.Key) + len(r.Data)
	}
	return found, now, err
}

func (s *snapshotStore) StepSkipLocked(ctx context.Context, lock []string, read []Range, decide decideSkipping) error {
	return s.Step(ctx, lock, read, func(found []Record, now int64) ([]Record, error) { return decide(found, nil, now) })
}

func (*snapshotStore) AsPoll(ctx context.Context) context.Context { return ctx }

func (*snapshotStore) RouteClaims(
	ctx context.Context, qs []store.ClaimRequest, evaluate evaluator[store.ClaimRequest, store.ClaimAnswer],
) []store.Result[store.ClaimAnswer] {
	return evaluate(ctx, qs)
}

func (*snapshotStore) RouteHeartbeats(
	ctx context.Context, qs []store.HeartbeatRequest, evaluate evaluator[store.HeartbeatRequest, store.HeartbeatAnswer],
) []store.Result[store.HeartbeatAnswer] {
	return evaluate(ctx, qs)
}

func (*snapshotStore) RouteFinishes(
	ctx context.Context, qs []store.FinishRequest, evaluate evaluator[store.FinishRequest, store.FinishAnswer],
) []store.Result[store.FinishAnswer] {
	return evaluate(ctx, qs)
}

// addIdleJobs completes one run of each of n jobs, and returns their names in ascending order.
func addIdleJobs(t *testing.T, b *backend, n int) (names []string) {
	t.Helper()
	for i := range n {
		q := newClaim(fmt.Sprintf("job-%04d", i), noon-1)
		mustFinish(t, b, q, mustWin(t, b, q).Token)
		names = append(names, q.Job)
	}
	return names
}

// sweepFixture is a snapshotStore with idle jobs.
type sweepFixture struct {
	*snapshotStore
	t     *testing.T
	b     *backend
	names []string
}

func newSweepFixture(t *testing.T, jobs int) *sweepFixture {
	s := &snapshotStore{memory: newMemory(noon)}
	b := open(t, s, "n")
	return &sweepFixture{snapshotStore: s, t: t, b: b, names: addIdleJobs(t, b, jobs)}
}

// sweep resets the counters, and checks that a sweep of names returns one run of each job in want.
func (f *sweepFixture) sweep(names []string, want ...string) {
	f.t.Helper()
	f.requests = 0
	f.bytesRead = 0
	answer, err := f.b.Unfinished(f.t.Context(), store.UnfinishedRequest{Jobs: names})
	if err != nil {
		f.t.Fatal(err)
	}

	got := mapSlice(answer.Runs, func(r store.UnfinishedRun) string { return r.Job })
	if !slices.Equal(got, want) {
		f.t.Errorf("jobs with unfinished runs = %q, want %q", got, want)
	}
	if answer.Now != f.now {
		f.t.Errorf("Now = %d, want %d", answer.Now, f.now)
	}
}

// wantCost checks the cost of the last sweep.
func (f *sweepFixture) wantCost(requests, maxBytes int) {
	f.t.Helper()
	if f.requests != requests {
		f.t.Errorf("requests = %d, want %d", f.requests, requests)
	}
	if f.bytesRead > maxBytes {
		f.t.Errorf("bytes read = %d, want at most %d", f.bytesRead, maxBytes)
	}
}

func TestSweepReadsOnlyJobsWithUnfinishedRuns(t *testing.T) {
	f := newSweepFixture(t, 1000)
	job := f.names[0]

	// While the jobs are idle, a sweep reads only the claim ids, and none of neighbouring namespaces.
	for _, namespace := range []string{"m", "n-", "n.a", "n/", "n0"} {
		mustWin(t, open(t, f.snapshotStore, namespace), newClaim(job, noon))
	}
	for _, names := range [][]string{nil, f.names} {
		f.sweep(names)
		f.wantCost(1, 0)
	}

	// A run adds one read, of its job.
	mustWin(t, f.b, newClaim(job, noon))
	for _, names := range [][]string{nil, f.names, f.names[:minIndexedJobs]} {
		f.sweep(names, job)
		f.wantCost(2, 1000)
	}

	// That read is skipped if the sweep does not name the job.
	f.sweep(f.names[1:])
	f.wantCost(1, 100)

	// A request for a single job reads the job, and no ids.
	f.sweep([]string{job}, job)
	f.wantCost(1, 1000)
}

func TestSweepFindsMoreRunsThanItReadsIDs(t *testing.T) {
	f := newSweepFixture(t, maxIndexedIDs+1)
	for _, job := range f.names {
		mustWin(t, f.b, newClaim(job, noon))
	}
	f.sweep(nil, f.names...)
	f.sweep(f.names, f.names...)

	few := f.names[:minIndexedJobs]
	f.sweep(few, few...)
	f.wantCost(2, 1000*len(few))
}

func TestSweepFollowsReleaseAndTakeover(t *testing.T) {
	f := newSweepFixture(t, 1)
	q := newClaim("j", noon)
	won := mustWin(t, f.b, q)
	release := store.FinishRequest{Job: "j", Slot: noon, Token: won.Token, Outcome: store.OutcomeReleased}
	if _, err := f.b.Finish(t.Context(), release); err != nil {
		t.Fatal(err)
	}
	f.sweep(nil, "j")

	// A takeover with the same id deletes and writes that id in one step.
	q.After = 1
	mustWin(t, f.b, q)
	f.now += q.Lease.Milliseconds()
	f.sweep(nil, "j")

	// A takeover replaces the id between the two reads of a sweep.
	q.After = 2
	q.ID = store.NewClaimID()
	f.onRead = func() error {
		if f.requests == 2 {
			won = mustWin(t, f.b, q)
			f.onRead = nil
		}
		return nil
	}
	f.sweep(nil, "j")
	f.sweep(nil, "j")

	mustFinish(t, f.b, q, won.Token)
	f.sweep(nil)
}

func TestSweepFindsRunWithDamagedID(t *testing.T) {
	f := newSweepFixture(t, 1)
	q := newClaim("j", noon)
	mustWin(t, f.b, q)
	f.write(Record{Key: f.b.space.claim(q.ID), Data: []byte("{}")})
	f.sweep(nil, "j")
}

func TestSweepSkipsDamagedJobAmongIdleJobs(t *testing.T) {
	f := newSweepFixture(t, 1)
	mustWin(t, f.b, newClaim("j", noon))
	f.write(Record{Key: "job.n.j", Data: []byte("{}")})
	f.sweep(nil)
}

func TestSweepReturnsErrorOfEitherRead(t *testing.T) {
	for _, failing := range []int{1, 2} {
		f := newSweepFixture(t, 1)
		mustWin(t, f.b, newClaim("j", noon))
		f.requests = 0
		f.onRead = func() error {
			if f.requests == failing {
				return errInjected
			}
			return nil
		}

		if _, err := f.b.Unfinished(t.Context(), store.UnfinishedRequest{}); !errors.Is(err, errInjected) {
			t.Errorf("read %d failed: error = %v, want %v", failing, err, errInjected)
		}
	}
}

func TestSweepOfOtherStoresNeedsNoIDs(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		q := newClaim("j", noon)
		mustWin(t, w.b, q)
		w.overwrite(w.b.space.claim(q.ID), "")

		answer, err := w.b.Unfinished(t.Context(), store.UnfinishedRequest{})
		if err != nil {
			t.Fatal(err)
		}
		if len(answer.Runs) != 1 {
			t.Errorf("runs = %v, want one", answer.Runs)
		}
	})
}

// TestClaimIDsMatchUnfinishedRuns checks the ids after every commit of random requests, and compares
// the sweeps with the model.
func TestClaimIDsMatchUnfinishedRuns(t *testing.T) {
	newCheckedWalk := func(t testing.TB, p modelwalk.Params) *modelwalk.Walk {
		m := newMemory(noon)
		m.after = func(write func()) error {
			write()
			checkClaimIDs(t, m)
			return nil
		}
		return newWalk(t, p, m, &snapshotStore{memory: m})
	}
	modelwalk.Compare(t, modelwalk.Suite{Seeds: 30, Steps: 300, New: newCheckedWalk}, modelwalk.LeaseAnswers())
}

func checkClaimIDs(t testing.TB, m *memory) {
	want := map[string]string{}
	jobs := index(m.read([]Range{prefixRange("job.", len(m.keys))}))
	for key := range jobs {
		p := loadJob(jobs, key, "")
		for _, run := range p.Runs {
			want[spaceIn(key).claim(run.Claim)] = p.name
		}
	}

	got := map[string]string{}
	for _, id := range m.read([]Range{prefixRange("claim.", len(m.keys))}) {
		job, err := claimedFor(id)
		if err != nil {
			t.Error(err)
		}
		got[id.Key] = job
	}
	if !maps.Equal(got, want) {
		t.Errorf("claim ids = %q, want those of the unfinished runs, %q", got, want)
	}
}

func TestRouterReadsAThousandKeysInOneRequest(t *testing.T) {
	f := newSweepFixture(t, 1000)

	f.requests = 0
	answer, err := f.b.Jobs(t.Context(), store.JobsRequest{Jobs: f.names, OpenSlot: noon - 1})
	if err != nil {
		t.Fatal(err)
	}
	if len(answer.Open) > 0 {
		t.Errorf("%d jobs are open, want none", len(answer.Open))
	}
	if f.requests != 1 {
		t.Errorf("the open slots took %d requests, want 1", f.requests)
	}
}

func TestRouterReadsAThousandControlKeysInOneRequest(t *testing.T) {
	f := newSweepFixture(t, 1000)

	f.requests = 0
	if _, err := f.b.GetControl(t.Context(), store.GetControlRequest{Keys: f.names}); err != nil {
		t.Fatal(err)
	}
	if f.requests != 1 {
		t.Errorf("the control records took %d requests, want 1", f.requests)
	}
}
