package scenarios

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/link"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
	"github.com/anarchon-go/anarchon/internal/harness/sigstop"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/storekit"
)

// Play is one execution of a scenario on a store. It owns the instances' processes and collects
// their events. Steps run sequentially, while events arrive concurrently.
type Play struct {
	ctx       context.Context
	scenario  *Scenario
	stage     *Stage
	probe     *storekit.Client // the script's own connection to the store
	dir       string           // directory of the instances' sockets
	namespace string           // used by this play only

	hosts   map[string]*host       // the latest process of each lane
	proxies map[string]*link.Proxy // by lane

	storeKills storeKills

	mu      sync.Mutex // guards rec.Lines, rec.Acts and plugins while instances run
	rec     Record
	plugins []pluginProcess // all plugins that the instances have started
	news    chan struct{}   // closed and replaced when an event arrives
}

// errTooSlow marks a play that is inconclusive because the machine was busy. Such a play is
// retried.
var errTooSlow = errors.New("the machine is too busy for this scenario")

// open prepares a play in a new namespace. Time zero is set to lead after the store has been
// opened.
func (st *Stage) open(ctx context.Context, s *Scenario, t Timing, lead time.Duration) (*Play, error) {
	dir, err := os.MkdirTemp("", "play")
	if err != nil {
		return nil, err
	}
	if err := os.Mkdir(filepath.Join(dir, playData), 0o700); err != nil {
		return nil, err
	}

	p := &Play{
		ctx:       ctx,
		scenario:  s,
		stage:     st,
		dir:       dir,
		namespace: "scene_" + store.NewClaimID().String()[:12],
		hosts:     map[string]*host{},
		proxies:   map[string]*link.Proxy{},
		news:      make(chan struct{}),
	}
	if p.probe, err = storekit.Open(ctx, p.plugin("")); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	desc, err := p.probe.Describe(ctx)
	if err != nil {
		return nil, errors.Join(err, p.close())
	}

	// Round up to a whole second, so that diagrams and logs are easy to compare.
	zero := time.Now().Add(lead).Truncate(time.Second).Add(time.Second)
	p.rec = Record{Store: desc, Timing: t, Zero: zero, Roles: map[string]string{}, Probes: map[string]string{}}
	for _, j := range s.Jobs(t) {
		j.First += zero.UnixMilli()
		p.rec.Jobs = append(p.rec.Jobs, j)
	}

	if s.Breaks == BreaksLink {
		for _, lane := range lanes {
			if p.proxies[lane], err = link.New(st.server.Addr()); err != nil {
				return nil, errors.Join(err, p.close())
			}
		}
	}
	return p, nil
}

const playData = "data" // subdirectory of Play.dir

// plugin returns the launch settings for the instance in a lane, routed through the lane's proxy if
// it has one.
func (p *Play) plugin(lane string) storekit.Plugin {
	instead := map[string]string{p.stage.plugin.Data(): filepath.Join(p.dir, playData)}
	if proxy := p.proxies[lane]; proxy != nil {
		instead[p.stage.server.Addr()] = proxy.Addr()
	}
	return p.stage.plugin.Launch(p.namespace, instead)
}

func (p *Play) close() error {
	var errs []error
	for _, proxy := range p.proxies {
		errs = append(errs, proxy.Close())
	}
	errs = append(errs, p.probe.Close(), os.RemoveAll(p.dir))
	return errors.Join(errs...)
}

// recordLine appends an instance's event to the record and wakes waiters.
func (p *Play) recordLine(l hostprog.Line) {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.rec.Lines = append(p.rec.Lines, l)
	if l.What == "plugin" {
		p.plugins = append(p.plugins, pluginProcess{Process: sigstop.Identify(l.PID), instance: l.Instance})
	}

	close(p.news)
	p.news = make(chan struct{})
}

// recordAct appends an action of the script to the record.
func (p *Play) recordAct(lane, what string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rec.Acts = append(p.rec.Acts, Act{At: time.Now(), Lane: lane, What: what})
}

// await returns the first matching event, waiting for it if necessary. It fails after the timeout
// within, or when exited is closed. exited may be nil.
func (p *Play) await(within time.Duration, exited <-chan struct{}, match func(hostprog.Line) bool) (l hostprog.Line, err error) {
	deadline := time.After(within)
	for seen := 0; ; {
		p.mu.Lock()
		lines := p.rec.Lines[seen:]
		news := p.news
		p.mu.Unlock()
		if i := slices.IndexFunc(lines, match); i >= 0 {
			return lines[i], nil
		}

		select {
		case <-news:
			seen += len(lines)
		case <-exited:
			return l, errors.New("the process exited")
		case <-p.ctx.Done():
			return l, context.Cause(p.ctx)
		case <-deadline:
			return l, fmt.Errorf("the expected event did not arrive within %v", within)
		}
	}
}

func (p *Play) sleep(until time.Time) error {
	return wait.For(p.ctx, time.Until(until))
}

// stepTimeout limits operations that are nearly instant on an idle machine.
const stepTimeout = 20 * time.Second

// end stops all instances, reads the store's final state and returns the record. The error reports
// failures of this cleanup, such as a leftover plugin process.
func (p *Play) end() (*Record, error) {
	p.rec.Done = time.Now()
	err := errors.Join(p.stopAll(), p.readFinalState(), p.orphans())

	slices.SortStableFunc(p.rec.Lines, func(a, b hostprog.Line) int { return a.At.Compare(b.At) })
	slices.SortStableFunc(p.rec.Acts, func(a, b Act) int { return a.At.Compare(b.At) })
	return &p.rec, err
}

// retryCall retries a store call until it succeeds, is rejected as invalid or times out, because
// the probe client may have to reconnect. The call must be idempotent.
func (p *Play) retryCall(call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(p.ctx), stepTimeout)
	defer cancel()

	for {
		err := call(ctx)
		if err == nil || errors.Is(err, store.ErrInvalid) {
			return err
		}
		if wait.For(ctx, 100*time.Millisecond) != nil {
			return err
		}
	}
}

// readFinalState copies the store's history and unfinished runs into the record.
func (p *Play) readFinalState() (err error) {
	if p.rec.lacksHistory() {
		return nil
	}

	p.rec.History = map[string][]store.Attempt{}
	for _, j := range p.rec.Jobs {
		var attempts []store.Attempt
		err := p.retryCall(func(ctx context.Context) (err error) {
			attempts, err = operator.History(ctx, p.probe, j.Name, math.MaxInt)
			return err
		})
		if err != nil {
			return err
		}

		slices.Reverse(attempts)
		p.rec.History[j.Name] = attempts
	}

	if p.stage.Kind == store.KindLease {
		p.rec.Open, err = p.unfinished()
	}
	return err
}

// unfinished returns all unfinished runs in the store.
func (p *Play) unfinished() (runs []store.UnfinishedRun, err error) {
	err = p.retryCall(func(ctx context.Context) (err error) {
		runs, err = operator.Unfinished(ctx, p.probe)
		return err
	})
	return runs, err
}
