package kit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/wrap"
)

// Defaults of a [Suite].
const (
	DefaultLease     = 400 * time.Millisecond
	DefaultAge       = 3 * time.Second
	DefaultCallLimit = 20 * time.Second
	DefaultLimit     = 2 * time.Minute
)

// Suite runs checks against one subject. Fill in the fields, call Start once,
// then Run from any number of goroutines, then Close.
type Suite struct {
	Subject   Subject
	Seed      uint64        // of all random draws; each check derives its own
	Lease     time.Duration // the short lease of checks that see one end; 0 means DefaultLease
	Age       time.Duration // how long checks wait to see if the store forgets; 0 means DefaultAge
	CallLimit time.Duration // after which a call counts as hanging; 0 means DefaultCallLimit

	description store.Description
	skew        time.Duration    // of the store's clock, ahead of this machine's; 0 if it has none
	lacking     map[Needs]string // why the store does not have what it can be asked about; "" if it has
	pool        pool
	silence     silence
	tag         string       // makes this run's job names its own
	base        int64        // the first slot that checks use
	runs        atomic.Int64 // of checks, each of which has a number
}

// Start opens the subject a first time and asks it to describe itself.
func (s *Suite) Start(ctx context.Context) (store.Description, error) {
	s.Lease = cmp.Or(s.Lease, DefaultLease)
	s.Age = cmp.Or(s.Age, DefaultAge)
	s.CallLimit = cmp.Or(s.CallLimit, DefaultCallLimit)
	s.pool.subject = s.Subject
	now := time.Now()
	s.tag = fmt.Sprintf("%x", uint64(now.UnixNano())^s.Seed)
	s.base = now.Add(-2 * time.Hour).Truncate(time.Second).UnixMilli()

	ctx, cancel := context.WithTimeout(ctx, s.CallLimit)
	defer cancel()
	procs, err := s.pool.take(ctx, 1)
	if err != nil {
		return store.Description{}, fmt.Errorf("opening the subject: %w", err)
	}
	d, err := bounded(ctx, func() (store.Description, error) { return procs[0].Describe(ctx) })
	if err != nil {
		closeAll(procs)
		return store.Description{}, fmt.Errorf("asking the subject to describe itself: %w", err)
	}
	s.description = d
	s.probe(ctx, procs[0])
	s.pool.put(procs[0])
	return d, nil
}

// probe asks the store for its now, and for the calls that a plugin need not have, about a job
// that never ran: ending its pause changes nothing. If there is no answer the checks will say so.
func (s *Suite) probe(ctx context.Context, p Process) {
	job := "conformance probe " + s.tag
	asked := &wrap.Store{To: p, By: func(ctx context.Context, _ any, do func(context.Context) (any, error)) (any, error) {
		return bounded(ctx, func() (any, error) { return do(ctx) })
	}}
	s.lacking = map[Needs]string{NeedHistory: "", NeedSkew: "", NeedJobs: "", NeedPauses: ""}
	if !s.description.History {
		s.lacking[NeedHistory] = "the plugin declares no history"
	} else if s.description.Clock == store.ClockStore {
		if a, err := asked.History(ctx, store.HistoryRequest{Job: job, Limit: 1}); err == nil && a.Now > 0 {
			s.skew = time.Until(store.Time(a.Now)).Round(time.Second)
		}
	}
	if s.skew.Abs() < leastSkew {
		s.lacking[NeedSkew] = fmt.Sprintf("not covered: the store's clock is less than %v from this machine's, so nobody can tell by which a plugin judges", store.FormatDuration(leastSkew))
	}
	if _, err := asked.Jobs(ctx, store.JobsRequest{Jobs: []string{job}}); errors.Is(err, store.ErrUnsupported) {
		s.lacking[NeedJobs] = "the plugin does not recall jobs; it need not"
	}
	if _, err := asked.Pause(ctx, store.PauseRequest{Job: job, By: "conformance"}); errors.Is(err, store.ErrUnsupported) {
		s.lacking[NeedPauses] = "the plugin does not pause jobs; it need not"
	}
}

// Close closes what the suite opened.
func (s *Suite) Close() error { return s.pool.close() }

// Run runs one check and returns within its limit and a little grace, whatever
// the subject does; a [Preparer] has its time before. It is safe for concurrent use.
func (s *Suite) Run(ctx context.Context, c Check) Result {
	if need, why := s.lacks(c); why != "" {
		return Result{Check: c, Outcome: Skip, Lacks: need, Reason: why, Seed: s.Seed}
	}
	if p, ok := s.Subject.(Preparer); ok {
		p.Prepare(ctx, c.Needs)
	}
	limit := cmp.Or(c.Limit, DefaultLimit)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("the check took longer than its limit of %v", limit))
	defer cancel()

	began, seed := time.Now(), s.Seed^hash(c.ID)
	r := &Run{
		ctx: ctx, suite: s, check: c,
		trace:  trace{paces: map[string]*pace{}},
		tag:    fmt.Sprintf("%s_%d", s.tag, s.runs.Add(1)),
		rand:   rand.New(rand.NewPCG(seed, seed>>32)),
		result: Result{Check: c, Seed: s.Seed},
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer r.endIfPanicked()
		c.Do(r)
	}()

	// Every call is bounded by ctx, so that a check returns soon after it. One
	// that loops without calling anything is left behind.
	select {
	case <-done:
	case <-ctx.Done():
		select {
		case <-done:
		case <-time.After(2 * grace):
			r.end(Error, transientFailure, "the check has not returned: "+context.Cause(ctx).Error())
		}
	}
	return r.close(began)
}

// lacks says what the subject does not have of a check's needs, and why.
func (s *Suite) lacks(c Check) (Needs, string) {
	lacker, tells := s.Subject.(Lacker)
	for i := range needNames {
		need := c.Needs & (1 << i)
		why, probed := s.lacking[need]
		switch {
		case need == 0 || probed:
		case tells:
			why = lacker.Lacks(need)
		default:
			why = "not covered: the subject can't have that done to it"
		}
		if why != "" {
			return need, why
		}
	}
	return 0, ""
}

// leastSkew is how far clocks must be apart to tell by which of them a plugin
// judges, on a slow machine too.
const leastSkew = time.Minute

func hash(s string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(s))
	return h.Sum64()
}

// closeLimit bounds the closing of one process.
const closeLimit = 15 * time.Second

// pool lends processes to checks: never one process to two checks at once, and
// none again that a check left broken. It is safe for concurrent use.
type pool struct {
	subject Subject

	mu   sync.Mutex
	idle []Process
}

// take lends n processes of the subject's own namespace, opening what is missing.
func (p *pool) take(ctx context.Context, n int) ([]Process, error) {
	p.mu.Lock()
	have := min(n, len(p.idle))
	lent := make([]Process, n)
	copy(lent, p.idle[len(p.idle)-have:])
	p.idle = p.idle[:len(p.idle)-have]
	p.mu.Unlock()

	errs := make([]error, n)
	var wg sync.WaitGroup
	for i := have; i < n; i++ {
		wg.Go(func() { lent[i], errs[i] = open(ctx, p.subject, "") })
	}
	wg.Wait()
	err := errors.Join(errs...)
	if err == nil {
		return lent, nil
	}
	for i, proc := range lent {
		if errs[i] == nil {
			p.put(proc)
		}
	}
	return nil, err
}

// put takes processes back that work.
func (p *pool) put(procs ...Process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, procs...)
}

// close closes the processes that nobody has.
func (p *pool) close() error {
	p.mu.Lock()
	idle := p.idle
	p.idle = nil
	p.mu.Unlock()
	return closeAll(idle)
}

func closeAll(procs []Process) error {
	errs := make([]error, len(procs))
	var wg sync.WaitGroup
	for i, proc := range procs {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), closeLimit)
			defer cancel()
			_, errs[i] = bounded(ctx, func() (struct{}, error) { return struct{}{}, proc.Close(ctx) })
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

func open(ctx context.Context, s Subject, namespace string) (Process, error) {
	return bounded(ctx, func() (Process, error) { return s.Open(ctx, namespace) })
}
