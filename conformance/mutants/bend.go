package mutants

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/conformance/subject"
	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/wrap"
)

// bent is a mutant of each of these kinds that is no mere fault of the model.
type bent struct {
	name, says    string
	kinds         []store.Kind
	breaks, check string
	bend          bend
}

var (
	lease     = []store.Kind{store.KindLease}
	claimOnly = []store.Kind{store.KindClaimOnly}
	both      = slices.Concat(lease, claimOnly)
)

// bend makes a store wrong. It is called once for each, before it is opened: what it declares,
// all processes of that store share.
type bend func(*rig)

// rig is a store in the making.
type rig struct {
	subject.Memory
	options model.Options
	ahead   atomic.Int64 // the store's clock, of this machine's
	frozen  atomic.Int64 // processes
	layers  []layer      // between the model and the connection of each process
	mu      sync.Mutex   // of what bends remember
}

// layer stands before the calls of a process; good is what it would ask if it were right.
type layer func(p *process, good store.Store) wrap.Func

func build(kind store.Kind, s Setting, b bend) *subject.Memory {
	r := &rig{Memory: subject.Memory{Name: "model", Lag: s.Lag}}
	r.Clock = func(by time.Duration) { r.ahead.Store(int64(by)) }
	r.Clock(s.Skew)
	r.options.Now = func() time.Time { return time.Now().Add(time.Duration(r.ahead.Load())) }
	if kind == store.KindClaimOnly {
		r.options.ClaimOnly = &s.ClaimOnly
	}
	r.Fresh = &files{options: r.options, byName: map[string]*file{}}
	b(r)
	all := model.New(r.options)
	r.Process = func(namespace string) store.Store { return r.start(all.Namespace(namespace)) }
	return &r.Memory
}

func (r *rig) with(bends ...bend) {
	for _, b := range bends {
		b(r)
	}
}

// start puts the layers before a store, for one process.
func (r *rig) start(s store.Store) store.Store {
	if len(r.layers) == 0 {
		return s
	}
	p := &process{rig: r}
	for _, l := range r.layers {
		p.Store = &wrap.Store{To: s, By: l(p, s)}
		s = p.Store
	}
	return p
}

// process is a bent store as one plugin has it. [subject.Memory] tells it what befalls that.
type process struct {
	*wrap.Store
	rig    *rig
	ended  atomic.Bool
	atEnd  []func()     // under the rig's lock
	leaked atomic.Int64 // connections
}

func (p *process) End() {
	p.rig.mu.Lock()
	defer p.rig.mu.Unlock()
	if !p.ended.Swap(true) {
		for _, f := range p.atEnd {
			f()
		}
	}
}

func (p *process) Frozen(stopped bool) {
	if stopped {
		p.rig.frozen.Add(1)
	} else {
		p.rig.frozen.Add(-1)
	}
}

func (p *process) Connections() int {
	if p.ended.Load() {
		return int(p.leaked.Load())
	}
	return 1 + int(p.leaked.Load())
}

// call is a call on its way. A bend may change its request, its answer and its error.
type call[Q, A any] struct {
	ctx    context.Context
	by     *process
	good   store.Store
	req    Q
	answer A
	err    error
}

type (
	claim     = call[store.ClaimRequest, store.ClaimAnswer]
	heartbeat = call[store.HeartbeatRequest, store.HeartbeatAnswer]
	finish    = call[store.FinishRequest, store.FinishAnswer]
	recall    = call[store.UnfinishedRequest, store.UnfinishedAnswer]
	history   = call[store.HistoryRequest, store.HistoryAnswer]
)

// send asks the right store.
func (c *call[Q, A]) send() {
	switch c := any(c).(type) {
	case *claim:
		c.answer, c.err = c.good.Claim(c.ctx, c.req)
	case *heartbeat:
		c.answer, c.err = c.good.Heartbeat(c.ctx, c.req)
	case *finish:
		c.answer, c.err = c.good.Finish(c.ctx, c.req)
	case *recall:
		c.answer, c.err = c.good.Unfinished(c.ctx, c.req)
	case *history:
		c.answer, c.err = c.good.History(c.ctx, c.req)
	}
}

// fail ends the call with an error of that class.
func (c *call[Q, A]) fail(class error, why string) {
	var none A
	c.answer, c.err = none, fmt.Errorf("%w: %s", class, why)
}

// runs are the unfinished runs of a job in the right store; none if it does not answer.
func (c *call[Q, A]) runs(job string) []store.UnfinishedRun {
	a, _ := c.good.Unfinished(c.ctx, store.UnfinishedRequest{Jobs: []string{job}})
	return a.Runs
}

// run is the one of them with that slot; its attempt is 0 if there is none.
func (c *call[Q, A]) run(job string, slot int64) store.UnfinishedRun {
	for _, r := range c.runs(job) {
		if r.Slot == slot {
			return r
		}
	}
	return store.UnfinishedRun{}
}

// attempts are the history of a job in the right store; none if it does not answer.
func (c *call[Q, A]) attempts(job string) []store.Attempt {
	a, _ := c.good.History(c.ctx, store.HistoryRequest{Job: job, Limit: store.MaxHistory})
	return a.Attempts
}

// granted reports whether one of them has that slot.
func (c *call[Q, A]) granted(job string, slot int64) bool {
	return slices.ContainsFunc(c.attempts(job), func(a store.Attempt) bool { return a.Slot == slot })
}

// run names a run.
type run struct {
	job  string
	slot int64
}

// fault switches one of the model's own faults on.
func fault(f model.Fault) bend { return func(r *rig) { r.options.Fault = f } }

// instead serves the calls of one verb. It may send them, and may take its time.
func instead[Q, A any](serve func(*call[Q, A])) bend {
	return func(r *rig) {
		r.layers = append(r.layers, func(p *process, good store.Store) wrap.Func {
			return func(ctx context.Context, request any, do func(context.Context) (any, error)) (any, error) {
				req, ours := request.(Q)
				if !ours {
					return do(ctx)
				}
				c := &call[Q, A]{ctx: ctx, by: p, good: good, req: req}
				serve(c)
				return c.answer, c.err
			}
		})
	}
}

// before changes calls before they are sent.
func before[Q, A any](change func(*call[Q, A])) bend {
	return instead(func(c *call[Q, A]) {
		change(c)
		c.send()
	})
}

// after changes calls when they are answered, one at a time: it may remember, and must not wait.
func after[Q, A any](change func(*call[Q, A])) bend {
	return instead(func(c *call[Q, A]) {
		c.send()
		c.by.rig.mu.Lock()
		defer c.by.rig.mu.Unlock()
		change(c)
	})
}

// on is after, for the claims that got a verdict.
func on(v store.Verdict, change func(*claim)) bend {
	return after(func(c *claim) {
		if c.answer.Verdict == v {
			change(c)
		}
	})
}

// wonAnyway answers won in the place of a verdict, where so says so.
func wonAnyway(v store.Verdict, so func(*claim) bool) bend {
	return on(v, func(c *claim) {
		if so(c) {
			win(c)
		}
	})
}

// win makes up a grant.
func win(c *claim) {
	now := cmp.Or(c.answer.Now, time.Now().UnixMilli())
	c.answer, c.err = store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: c.req.After + 1, Token: store.Token(now), Left: c.req.Lease, Now: now}, nil
}

// declares changes what the store says of itself.
func declares(change func(*store.Description)) bend {
	return func(r *rig) {
		r.layers = append(r.layers, func(*process, store.Store) wrap.Func {
			return func(ctx context.Context, _ any, do func(context.Context) (any, error)) (any, error) {
				a, err := do(ctx)
				if d, ok := a.(store.Description); ok {
					change(&d)
					return d, err
				}
				return a, err
			}
		})
	}
}

// inPlugin bends calls on the plugin's side of its connection, where they may get no answer.
func inPlugin(b bend) bend {
	return func(r *rig) {
		plugin := &rig{}
		b(plugin)
		r.Front = plugin.start
	}
}

// renamed gives the jobs other names in the store.
func renamed(name func(job string) string) bend {
	return func(r *rig) {
		r.with(
			before(func(c *claim) { c.req.Job = name(c.req.Job) }),
			before(func(c *heartbeat) { c.req.Job = name(c.req.Job) }),
			before(func(c *finish) { c.req.Job = name(c.req.Job) }),
			before(func(c *history) { c.req.Job = name(c.req.Job) }),
			after(func(c *recall) {
				if len(c.req.Jobs) == 1 {
					c.answer.Runs = c.runs(name(c.req.Jobs[0]))
					for i := range c.answer.Runs {
						c.answer.Runs[i].Job = c.req.Jobs[0]
					}
				}
			}),
		)
	}
}
