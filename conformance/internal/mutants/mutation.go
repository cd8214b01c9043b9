package mutants

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// mutantSpec defines a mutant, for each of the listed kinds, that needs more than a model fault.
type mutantSpec struct {
	name, description string
	kinds             []store.Kind
	breaks, check     string
	mutate            mutation

	needsCoveredWindow bool // see [Mutant.NeedsCoveredWindow]
}

var (
	lease     = []store.Kind{store.KindLease}
	claimOnly = []store.Kind{store.KindClaimOnly}
	both      = slices.Concat(lease, claimOnly)
)

// A mutation injects a bug into a store. It is called once per store, before the store is opened,
// so all processes of that store share the variables that it declares.
type mutation func(*rig)

// rig is a mutant store under construction.
type rig struct {
	inprocess.Memory
	options    model.Options
	namespaces namespaces
	exitSignal os.Signal    // signal on which a process exits; nil means none
	ahead      atomic.Int64 // offset of the store's clock from the local clock, in nanoseconds
	frozen     atomic.Int64 // number of frozen processes
	layers     []layer      // between the model and the connection of each process
	mu         sync.Mutex   // guards the state that mutations keep

	keepsSilentConnections bool // a process never replaces a connection that delivers nothing
}

// A layer intercepts the calls of a process. good is the underlying store, without this layer's
// bug.
type layer func(p *process, good store.Store) wrap.Func

// build returns the model as a subject of the given kind, with the mutation applied.
func build(kind store.Kind, s Setting, mutate mutation) *inprocess.Memory {
	r := &rig{Memory: inprocess.Memory{Name: "model", Lag: s.Lag}}

	r.Clock = func(by time.Duration) { r.ahead.Store(int64(by)) }
	r.Clock(s.Skew)
	r.options.Now = func() time.Time { return time.Now().Add(time.Duration(r.ahead.Load())) }
	if kind == store.KindClaimOnly {
		r.options.ClaimOnly = &s.ClaimOnly
	}

	r.Fresh = &files{options: r.options, byName: map[string]*file{}}
	const noFault = ""
	r.with(recordStore(noFault), mutate)

	all := model.New(r.options)
	r.Process = func(namespace string) store.Store {
		p := r.start(all.Namespace(r.namespaces.storedAs(namespace))).(*process)
		p.namespace = namespace
		return p
	}
	return &r.Memory
}

func (r *rig) with(mutations ...mutation) {
	for _, mutate := range mutations {
		mutate(r)
	}
}

// start wraps s in the rig's layers, for one process.
func (r *rig) start(s store.Store) store.Store {
	p := &process{Store: &wrap.Store{To: s, By: forward}, rig: r}
	for _, l := range r.layers {
		p.Store = &wrap.Store{To: s, By: l(p, s)}
		s = p.Store
	}
	return p
}

// forward is a [wrap.Func] that changes nothing.
func forward(ctx context.Context, _ any, do func(context.Context) (any, error)) (any, error) {
	return do(ctx)
}

// process is one plugin process's view of a mutant store. [inprocess.Memory] calls its methods End,
// Frozen, Stranded, KeepsSilentConnections, Connections, ExitsOn, TakeCrash and RemoveNamespace.
type process struct {
	*wrap.Store
	rig    *rig
	ended  atomic.Bool
	atEnd  []func()     // run when the process ends; guarded by rig.mu
	leaked atomic.Int64 // number of leaked connections

	namespace string
	stranded  atomic.Bool // the connection is open only at the server
	crash     error       // the simulated crash that is not yet reported; guarded by rig.mu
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

func (p *process) Stranded(stranded bool) { p.stranded.Store(stranded) }

func (p *process) TakeCrash() error {
	p.rig.mu.Lock()
	defer p.rig.mu.Unlock()

	crash := p.crash
	p.crash = nil
	return crash
}

func (p *process) Connections() int {
	if p.ended.Load() {
		return int(p.leaked.Load())
	}
	return 1 + int(p.leaked.Load())
}

// call is an intercepted call. A mutation may change its request, answer and error.
type call[Q, A any] struct {
	ctx    context.Context
	by     *process    // the caller
	good   store.Store // the underlying store, without this mutation's bug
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
	jobs      = call[store.JobsRequest, store.JobsAnswer]
	pause     = call[store.PauseRequest, store.PauseAnswer]

	getControl = call[store.GetControlRequest, store.GetControlAnswer]
	putControl = call[store.PutControlRequest, store.PutControlAnswer]
	prune      = call[store.PruneRequest, store.PruneAnswer]
)

// send forwards the call to the underlying store and keeps the result in c.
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
	case *jobs:
		c.answer, c.err = store.Jobs(c.ctx, c.good, c.req)
	case *pause:
		c.answer, c.err = store.SetPause(c.ctx, c.good, c.req)
	case *getControl:
		c.answer, c.err = store.GetControl(c.ctx, c.good, c.req)
	case *putControl:
		c.answer, c.err = store.PutControl(c.ctx, c.good, c.req)
	case *prune:
		c.answer, c.err = store.Prune(c.ctx, c.good, c.req)
	}
}

// fail ends the call with an error of that class.
func (c *call[Q, A]) fail(class error, why string) {
	var none A
	c.answer = none
	c.err = fmt.Errorf("%w: %s", class, why)
}

// runs returns the job's unfinished runs in the underlying store, or nil on error.
func (c *call[Q, A]) runs(job string) []store.UnfinishedRun {
	a, _ := c.good.Unfinished(c.ctx, store.UnfinishedRequest{Jobs: []string{job}})
	return a.Runs
}

// run returns the job's unfinished run with the given slot, or the zero value if there is none.
func (c *call[Q, A]) run(job string, slot int64) store.UnfinishedRun {
	for _, r := range c.runs(job) {
		if r.Slot == slot {
			return r
		}
	}
	return store.UnfinishedRun{}
}

// attempts returns the job's history in the underlying store, or nil on error.
func (c *call[Q, A]) attempts(job string) []store.Attempt {
	a, _ := c.good.History(c.ctx, store.HistoryRequest{Job: job, Limit: store.MaxHistory})
	return a.Attempts
}

// granted reports whether the job's history contains the slot.
func (c *call[Q, A]) granted(job string, slot int64) bool {
	return slices.ContainsFunc(c.attempts(job), func(a store.Attempt) bool { return a.Slot == slot })
}

// run identifies a run.
type run struct {
	job  string
	slot int64
}

// fault enables one of the model's built-in faults.
func fault(f model.Fault) mutation { return func(r *rig) { r.options.Fault = f } }

// instead replaces the handling of one request type by serve, which may call send and may block.
func instead[Q, A any](serve func(*call[Q, A])) mutation {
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
func before[Q, A any](change func(*call[Q, A])) mutation {
	return instead(func(c *call[Q, A]) {
		change(c)
		c.send()
	})
}

// after changes calls after they are answered. change runs under rig.mu, so it may keep state but
// must not block.
func after[Q, A any](change func(*call[Q, A])) mutation {
	return instead(func(c *call[Q, A]) {
		c.send()
		c.by.rig.mu.Lock()
		defer c.by.rig.mu.Unlock()
		change(c)
	})
}

// on is like after, for claims with the verdict v.
func on(v store.Verdict, change func(*claim)) mutation {
	return after(func(c *claim) {
		if c.answer.Verdict == v {
			change(c)
		}
	})
}

// wonAnyway replaces the verdict v by a fake grant in the claims for which applies returns true.
func wonAnyway(v store.Verdict, applies func(*claim) bool) mutation {
	return on(v, func(c *claim) {
		if applies(c) {
			win(c)
		}
	})
}

// win replaces the answer by a fake grant.
func win(c *claim) {
	now := cmp.Or(c.answer.Now, c.by.rig.options.Now().UnixMilli())
	c.answer = store.ClaimAnswer{
		Verdict: store.VerdictWon,
		Attempt: c.req.After + 1,
		Token:   store.Token(now),
		Left:    c.req.Lease,
		Now:     now,
	}
	c.err = nil
}

// declares changes the store's Description.
func declares(change func(*store.Description)) mutation {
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

// inPlugin applies a mutation on the plugin's side of the link, where it also sees connection
// errors.
func inPlugin(mutate mutation) mutation {
	return func(r *rig) {
		plugin := &rig{options: r.options}
		mutate(plugin)
		r.Front = plugin.start
	}
}

// renamed maps every job name through name before it reaches the store.
func renamed(name func(job string) string) mutation {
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
