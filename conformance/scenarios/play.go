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

	"github.com/anarchon-go/anarchon/conformance/link"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/hostprog"
	"github.com/anarchon-go/anarchon/internal/overview"
	"github.com/anarchon-go/anarchon/internal/wait"
	"github.com/anarchon-go/anarchon/storekit"
)

// Play is one performance on a store: the instances' processes and all that they
// say. Steps are done one after the other; the instances speak meanwhile.
type Play struct {
	ctx      context.Context
	scenario *Scenario
	stage    *Stage
	probe    *storekit.Client
	dir      string // where the instances' sockets lie
	space    string // the namespace

	hosts   map[string]*host       // by lane, the newest
	proxies map[string]*link.Proxy // by lane

	mu   sync.Mutex // for the record's lines and acts, while instances run
	rec  Record
	news chan struct{} // closed when something was said
}

// errTooSlow: the machine was so busy that the play proves nothing; it is played again.
var errTooSlow = errors.New("the machine is too busy for this play")

// open prepares a play: a namespace of its own, and time zero in lead from when that is made.
func (st *Stage) open(ctx context.Context, s *Scenario, t Timing, lead time.Duration) (*Play, error) {
	dir, err := os.MkdirTemp("", "play")
	if err != nil {
		return nil, err
	}
	if err := os.Mkdir(filepath.Join(dir, playData), 0o700); err != nil {
		return nil, err
	}
	p := &Play{
		ctx: ctx, scenario: s, stage: st, dir: dir, space: "scene_" + store.NewClaimID().String()[:12],
		hosts: map[string]*host{}, proxies: map[string]*link.Proxy{}, news: make(chan struct{}),
	}
	if p.probe, err = storekit.Open(ctx, p.plugin("")); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	desc, err := p.probe.Describe(ctx)
	if err != nil {
		return nil, errors.Join(err, p.close())
	}
	// A whole second, so that pictures and logs are easy to read together.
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

const playData = "data" // below the play's directory

// plugin is how the instance of a lane opens the store: over its link, if it has one.
func (p *Play) plugin(lane string) storekit.Plugin {
	instead := map[string]string{p.stage.plugin.Data(): filepath.Join(p.dir, playData)}
	if proxy := p.proxies[lane]; proxy != nil {
		instead[p.stage.server.Addr()] = proxy.Addr()
	}
	return p.stage.plugin.Launch(p.space, instead)
}

func (p *Play) close() error {
	var errs []error
	for _, proxy := range p.proxies {
		errs = append(errs, proxy.Close())
	}
	return errors.Join(append(errs, p.probe.Close(), os.RemoveAll(p.dir))...)
}

// said takes an instance's line.
func (p *Play) said(l hostprog.Line) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rec.Lines = append(p.rec.Lines, l)
	close(p.news)
	p.news = make(chan struct{})
}

// did notes an act.
func (p *Play) did(lane, what string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rec.Acts = append(p.rec.Acts, Act{time.Now(), lane, what})
}

// await waits until an instance has said a line that matches; it may have done so
// before. It gives up when gone, which may be nil, is closed.
func (p *Play) await(within time.Duration, gone <-chan struct{}, match func(hostprog.Line) bool) (l hostprog.Line, err error) {
	deadline := time.After(within)
	for seen := 0; ; {
		p.mu.Lock()
		lines, news := p.rec.Lines[seen:], p.news
		p.mu.Unlock()
		if i := slices.IndexFunc(lines, match); i >= 0 {
			return lines[i], nil
		}
		select {
		case <-news:
			seen += len(lines)
		case <-gone:
			return l, errors.New("it ended")
		case <-p.ctx.Done():
			return l, context.Cause(p.ctx)
		case <-deadline:
			return l, fmt.Errorf("waited %v in vain", within)
		}
	}
}

// sleep waits until a time.
func (p *Play) sleep(until time.Time) error {
	return wait.For(p.ctx, time.Until(until))
}

// patience is how long things may take that take no time on a quiet machine.
const patience = 20 * time.Second

// end stops all instances and returns the record. The error says what was left
// behind.
func (p *Play) end() (*Record, error) {
	p.rec.Done = time.Now()
	err := errors.Join(p.stopAll(), p.recall(), p.orphans())
	slices.SortStableFunc(p.rec.Lines, func(a, b hostprog.Line) int { return a.At.Compare(b.At) })
	slices.SortStableFunc(p.rec.Acts, func(a, b Act) int { return a.At.Compare(b.At) })
	return &p.rec, err
}

// ask repeats a question to the store until it is answered: the probe's connection
// may have to be made again. Asking twice must do no harm.
func (p *Play) ask(question func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(p.ctx), patience)
	defer cancel()
	for {
		err := question(ctx)
		if err == nil || errors.Is(err, store.ErrInvalid) || wait.For(ctx, 100*time.Millisecond) != nil {
			return err
		}
	}
}

// recall asks the store what it remembers.
func (p *Play) recall() (err error) {
	p.rec.History = map[string][]store.Attempt{}
	for _, j := range p.rec.Jobs {
		var attempts []store.Attempt
		if err := p.ask(func(ctx context.Context) (err error) {
			attempts, err = overview.History(ctx, p.probe, j.Name, math.MaxInt)
			return err
		}); err != nil {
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

// unfinished asks the store for all unfinished runs.
func (p *Play) unfinished() (runs []store.UnfinishedRun, err error) {
	err = p.ask(func(ctx context.Context) (err error) {
		runs, err = overview.Unfinished(ctx, p.probe)
		return err
	})
	return runs, err
}
