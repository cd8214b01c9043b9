package mutants

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// Conditional returns a correct lease store that takes no locks. A call reads the job, reads the clock
// and decides. If the decision changes the job, the call writes it on the condition that the job's
// version is unchanged, or else starts again. A refusal writes nothing.
//
// s.Lag also delays the read of the clock and the write.
func Conditional(s Setting) kit.Subject {
	delay := s.Lag
	if delay == nil {
		delay = func() time.Duration { return 0 }
	}
	return build(store.KindLease, s, conditionalWrites(delay, conditionalBugs{}))
}

// conditionalBugs selects the bugs of a store with conditional writes. The zero value has none.
type conditionalBugs struct {
	noCondition      bool // a write ignores the version
	clockFirst       bool // the clock is read before the job
	clockOnce        bool // a retry keeps the time of the first try
	decisionOnce     bool // a retry reads only the new version, and writes the first try's result
	refusesFromCache bool // a process refuses a claim if its last copy of the job does

	// Each function selects the requests that have the bug; nil selects none.
	keepsVersion      func(request any) bool // the write does not raise the version
	conflictIsRefusal func(request any) bool // a failed condition ends the call with a refusal
}

// conditionalWrites replaces the model's lock by conditional writes. delay returns the time between two
// steps of a call. The mutation must be the first that adds a layer, because it needs the model itself.
func conditionalWrites(delay func() time.Duration, bugs conditionalBugs) mutation {
	return func(r *rig) {
		server := &versionServer{versions: map[versionKey]int{}}
		r.layers = append(r.layers, func(p *process, good store.Store) wrap.Func {
			c := &conditionalClient{conditionalBugs: bugs, process: p, server: server, model: good.(*model.Store), delay: delay}
			return c.serve
		})
	}
}

// versionServer holds the versions of the jobs. Its lock makes one read or one write atomic.
type versionServer struct {
	mu       sync.Mutex
	versions map[versionKey]int
}

type versionKey struct{ namespace, job string }

// conditionalClient is the backend in one process.
type conditionalClient struct {
	conditionalBugs
	process *process
	server  *versionServer
	model   *model.Store
	delay   func() time.Duration
	cache   sync.Map // the last *model.Job that was read, by name
}

// decision applies a request to a copy of its job, and returns the response.
type decision func(j *model.Job, now int64) (any, error)

func (c *conditionalClient) serve(ctx context.Context, request any, do func(context.Context) (any, error)) (any, error) {
	switch q := request.(type) {
	case store.ClaimRequest:
		if err := cmp.Or(q.Validate(), c.model.CheckClaimID(q)); err != nil {
			return nil, err
		}
		if refusal, ok := c.cachedRefusal(q); ok {
			return refusal, nil
		}
		return c.apply(ctx, &q, q.Job, func(j *model.Job, now int64) (any, error) { return j.Claim(now, q) })
	case store.HeartbeatRequest:
		return c.apply(ctx, &q, q.Job, func(j *model.Job, now int64) (any, error) { return j.Heartbeat(now, q), nil })
	case store.FinishRequest:
		return c.apply(ctx, &q, q.Job, func(j *model.Job, now int64) (any, error) { return j.Finish(now, q), nil })
	case store.PauseRequest:
		return c.apply(ctx, &q, q.Job, func(j *model.Job, now int64) (any, error) { return j.Pause(now, q), nil })
	case store.PruneRequest:
		c.server.mu.Lock()
		defer c.server.mu.Unlock()
		for _, j := range q.Jobs {
			c.server.versions[c.key(j.Job)]++
		}
	}
	return do(ctx)
}

// apply reads, decides and writes until the write succeeds or none is needed.
func (c *conditionalClient) apply(ctx context.Context, request interface{ Validate() error }, job string, decide decision) (any, error) {
	if err := request.Validate(); err != nil {
		return nil, err
	}

	var now int64
	for isRetry := false; ; isRetry = true {
		stored, version, readAt, err := c.readJobAndClock(ctx, job)
		if err != nil {
			return nil, err
		}
		if !isRetry || !c.clockOnce {
			now = readAt
		}

		next := stored.Clone()
		answer, err := decide(next, now)
		if err != nil || next.Equal(stored) {
			return answer, err
		}

		isWritten, err := c.write(ctx, request, job, next, version)
		for c.decisionOnce && !isWritten && err == nil {
			_, version = c.read(job)
			isWritten, err = c.write(ctx, request, job, next, version)
		}
		if isWritten || err != nil {
			return answer, err
		}

		if c.conflictIsRefusal != nil && c.conflictIsRefusal(request) {
			return inventRefusal(request, now), nil
		}
	}
}

func (c *conditionalClient) readJobAndClock(ctx context.Context, job string) (j *model.Job, version int, now int64, err error) {
	if !c.clockFirst {
		j, version = c.read(job)
	} else {
		now = c.now()
	}

	if err := cmp.Or(ctx.Err(), wait.For(ctx, c.delay())); err != nil {
		return nil, 0, 0, fmt.Errorf("%w: %w", store.ErrNotApplied, err)
	}

	if !c.clockFirst {
		now = c.now()
	} else {
		j, version = c.read(job)
	}
	return j, version, now, nil
}

func (c *conditionalClient) read(job string) (j *model.Job, version int) {
	c.server.mu.Lock()
	defer c.server.mu.Unlock()

	j = c.model.Load(job)
	if c.refusesFromCache {
		c.cache.Store(job, j)
	}
	return j, c.server.versions[c.key(job)]
}

// write stores j if the job still has that version. The write arrives even if ctx ends first.
func (c *conditionalClient) write(ctx context.Context, request any, job string, j *model.Job, version int) (isWritten bool, err error) {
	result := make(chan bool, 1)
	time.AfterFunc(c.delay(), func() {
		c.server.mu.Lock()
		defer c.server.mu.Unlock()

		if c.server.versions[c.key(job)] != version && !c.noCondition {
			result <- false
			return
		}

		c.model.Save(job, j)
		if c.keepsVersion == nil || !c.keepsVersion(request) {
			c.server.versions[c.key(job)]++
		}
		result <- true
	})

	select {
	case isWritten := <-result:
		return isWritten, nil
	case <-ctx.Done():
		return false, fmt.Errorf("%w: %w", store.ErrUnknown, ctx.Err())
	}
}

// cachedRefusal returns the response to q if the cached copy of the job shows the run as held.
func (c *conditionalClient) cachedRefusal(q store.ClaimRequest) (store.ClaimAnswer, bool) {
	cached, ok := c.cache.Load(q.Job)
	if !ok {
		return store.ClaimAnswer{}, false
	}

	a, err := cached.(*model.Job).Clone().Claim(c.now(), q)
	return a, err == nil && a.Verdict == store.VerdictRunning && a.Left > 0
}

// inventRefusal returns the response of a backend that takes a failed condition to mean that another
// instance has won the run.
func inventRefusal(request any, now int64) any {
	switch q := request.(type) {
	case *store.ClaimRequest:
		return store.ClaimAnswer{Verdict: store.VerdictRunning, Attempt: q.After + 1, Now: now}
	case *store.HeartbeatRequest:
		return store.HeartbeatAnswer{Now: now}
	default:
		return store.FinishAnswer{Now: now}
	}
}

func (c *conditionalClient) key(job string) versionKey {
	return versionKey{namespace: c.process.namespace, job: job}
}

func (c *conditionalClient) now() int64 { return c.process.rig.options.Now().UnixMilli() }
