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

	"github.com/anarchon-go/anarchon/conformance/internal/skip"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/observation"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// Defaults of a [Suite]. conformance.Run and the anarchon command set a longer Age.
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
	Seed      uint64        // each check derives its own seed from it
	Lease     time.Duration // the short lease for checks that wait for expiry; 0 means DefaultLease
	Age       time.Duration // how long checks wait to see if the store forgets; 0 means DefaultAge
	CallLimit time.Duration // time after which a call is considered hung; 0 means DefaultCallLimit

	description store.Description
	skew        time.Duration    // how far the store's clock is ahead of the local clock; 0 if the store has none
	lacking     map[Needs]string // for each probed need, why the store lacks it, or ""
	pool        pool
	hung        hungVerbs
	tag         string       // makes job names unique to this suite run
	base        int64        // the first slot that checks use
	runs        atomic.Int64 // number of check executions so far
}

// Start opens the subject for the first time and returns its description.
func (s *Suite) Start(ctx context.Context) (store.Description, error) {
	s.Lease = cmp.Or(s.Lease, DefaultLease)
	s.Age = cmp.Or(s.Age, DefaultAge)
	s.CallLimit = cmp.Or(s.CallLimit, DefaultCallLimit)
	s.pool.subject = s.Subject
	s.tag = fmt.Sprintf("%x", uint64(time.Now().UnixNano())^s.Seed)

	ctx, cancel := context.WithTimeout(ctx, s.CallLimit)
	defer cancel()
	procs, err := s.pool.take(ctx, 1)
	if err != nil {
		return store.Description{}, fmt.Errorf("opening the subject: %w", err)
	}

	d, err := callBounded(ctx, func() (store.Description, error) { return procs[0].Describe(ctx) })
	if err != nil {
		closeAll(procs)
		return store.Description{}, fmt.Errorf("reading the subject's description: %w", err)
	}

	s.description = d
	s.probe(ctx, procs[0])
	s.base = firstSlot(s.skew)
	s.pool.put(procs[0])
	return d, nil
}

// probe measures the skew of the store's clock and detects which optional calls the plugin
// implements. It uses a job that never ran, so ending its pause changes nothing. Other errors are
// ignored, because the checks will report them.
func (s *Suite) probe(ctx context.Context, p Process) {
	job := "conformance probe " + s.tag
	bounded := &wrap.Store{To: p, By: func(ctx context.Context, _ any, do func(context.Context) (any, error)) (any, error) {
		return callBounded(ctx, func() (any, error) { return do(ctx) })
	}}

	s.lacking = map[Needs]string{NeedHistory: "", NeedSkew: "", NeedJobs: "", NeedPauses: ""}
	if !s.description.History {
		s.lacking[NeedHistory] = "the plugin declares no history"
	}

	s.skew = s.measureSkew(ctx, bounded, job)
	if s.skew.Abs() < minSkew {
		s.lacking[NeedSkew] = fmt.Sprintf(skip.NotCovered+"the store's clock is less than %v from this machine's, "+
			"so the check cannot detect which clock the plugin uses; "+
			"to cover this, run the server in a container with a shifted clock, "+
			"and give the container a \"clock:\" command in conformance.yaml",
			store.FormatDuration(minSkew))
		if lacker, ok := s.Subject.(Lacker); ok { // the subject may know that its clock can never differ
			s.lacking[NeedSkew] = cmp.Or(lacker.Lacks(NeedSkew), s.lacking[NeedSkew])
		}
	}
	if s.description.WriterClock {
		const why = "not applicable: the plugin declares that it uses the clock of its own machine, not the store's"
		s.lacking[NeedSkew], s.lacking[NeedClock] = why, why
	}

	if _, err := bounded.Jobs(ctx, store.JobsRequest{Jobs: []string{job}}); errors.Is(err, store.ErrUnsupported) {
		s.lacking[NeedJobs] = "the plugin does not implement recall of jobs, which is optional"
	}
	if _, err := bounded.Pause(ctx, store.PauseRequest{Job: job, By: "conformance"}); errors.Is(err, store.ErrUnsupported) {
		s.lacking[NeedPauses] = "the plugin does not implement pausing jobs, which is optional"
	}
}

// Close closes what the suite opened.
func (s *Suite) Close() error { return s.pool.close() }

// Run runs one check. If the subject hangs, Run returns within the check's limit plus a short grace
// period. The limit is extended, to at most four times its length, while a slow subject keeps
// responding. The setup time of a [Preparer] is not counted. Run is safe for concurrent use.
func (s *Suite) Run(ctx context.Context, c Check) Result {
	if need, why := s.lacks(c); why != "" {
		return Result{Check: c, Outcome: Skip, Lacks: need, Reason: why, Seed: s.Seed}
	}

	if p, ok := s.Subject.(Preparer); ok {
		p.Prepare(ctx, c.Needs)
	}

	limit := cmp.Or(c.Limit, DefaultLimit)
	if c.Observes {
		limit += observation.MaxCheckTime(s.Age)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	startTime := time.Now()
	seed := s.Seed ^ hash(c.ID)
	r := &Run{
		ctx:    ctx,
		suite:  s,
		check:  c,
		trace:  trace{paces: map[string]*verbStats{}},
		tag:    fmt.Sprintf("%s_%d", s.tag, s.runs.Add(1)),
		rand:   rand.New(rand.NewPCG(seed, seed>>32)),
		result: Result{Check: c, Seed: s.Seed},
	}
	go r.enforceLimit(limit, cancel)

	done := make(chan struct{})
	go func() {
		defer close(done)
		defer r.endIfPanicked()
		c.Do(r)
	}()

	// Every call is bounded by ctx, so a check normally returns soon after ctx ends. A check that
	// loops without making calls is abandoned.
	select {
	case <-done:
	case <-ctx.Done():
		select {
		case <-done:
		case <-time.After(2 * grace):
			r.end(Error, transientFailure, "the check has not returned: "+context.Cause(ctx).Error())
		}
	}

	if took := time.Since(startTime); took > limit && ctx.Err() == nil {
		r.Advise("the check took %v, and usually needs less than %v; the store or this machine is slow",
			Wait(took), Wait(limit))
	}
	return r.close(startTime)
}

// lacks returns a need of c that the subject lacks, and the reason. A need that makes the check
// inapplicable takes precedence over one that is not covered.
func (s *Suite) lacks(c Check) (uncovered Needs, reason string) {
	lacker, isLacker := s.Subject.(Lacker)
	for i := range needNames {
		need := c.Needs & (1 << i)
		why, probed := s.lacking[need]
		switch {
		case need == 0: // the check does not have this need
		case probed: // Suite.probe has already decided
		case isLacker:
			why = lacker.Lacks(need)
		default:
			why = skip.NotCovered + "the subject does not support this kind of fault injection"
		}

		if why != "" && !skip.IsNotCovered(why) {
			return need, why
		}
		if why != "" && uncovered == 0 {
			uncovered, reason = need, why
		}
	}
	return uncovered, reason
}

// minSkew is the smallest clock difference at which a check can detect which clock a plugin uses,
// even on a slow machine.
const minSkew = time.Minute

func hash(s string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(s))
	return h.Sum64()
}

// closeLimit bounds the closing of one process.
const closeLimit = 15 * time.Second

// pool lends processes to checks. A process is used by one check at a time, and is not reused if a
// check may have broken it. A pool is safe for concurrent use.
type pool struct {
	subject Subject

	mu   sync.Mutex
	idle []Process
}

// take lends n processes in the subject's default namespace, and opens new ones as needed.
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

// put returns working processes to the pool.
func (p *pool) put(procs ...Process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, procs...)
}

// close closes the idle processes.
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
			_, errs[i] = callBounded(ctx, func() (struct{}, error) { return struct{}{}, proc.Close(ctx) })
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

func open(ctx context.Context, s Subject, namespace string) (Process, error) {
	return callBounded(ctx, func() (Process, error) { return s.Open(ctx, namespace) })
}
