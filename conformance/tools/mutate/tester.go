package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/subject"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// testerSpec names a variant of a plugin, and the targets whose code it executes.
type testerSpec struct {
	dir, variant string
	targets      []string
}

func (s testerSpec) String() string { return s.dir + ":" + s.variant }

func (s testerSpec) executes(m mutant) bool { return slices.Contains(s.targets, m.target) }

// tester runs checks on an instrumented build.
type tester interface {
	checks() []kit.Check
	// start switches to a mutant, or to the original code if id is 0. run may be called
	// concurrently until stop is called.
	start(ctx context.Context, id int) (run func(context.Context, kit.Check) kit.Result, stop func(), err error)
	// takeReached returns the mutants that would have changed what the original code did since the
	// last call.
	takeReached(ctx context.Context) ([]int, error)
	Close() error
}

func (s testerSpec) open(ctx context.Context, seed uint64) (tester, error) {
	p, err := subject.Load(ctx, subject.Options{Path: s.dir, Variant: s.variant})
	if err != nil {
		return nil, err
	}

	t := &suiteTester{Plugin: p, switchDir: switchDir(filepath.Dir(p.Data())), seed: seed}
	if server := p.Containers()["redis"]; server != nil {
		t.redis = redis.NewClient(&redis.Options{Addr: server.Addr(), MaxRetries: 20}) // checks restart the server
	}
	return t, nil
}

// switchDir is the directory of an instrumented executable, which reads the active mutant's id from
// the file "mutant" there, and lists the mutants that it reaches in "reached"; see switch.go.txt.
type switchDir string

func (d switchDir) activate(id int) error {
	return os.WriteFile(filepath.Join(string(d), "mutant"), []byte(strconv.Itoa(id)), 0o600)
}

func (d switchDir) takeReached(context.Context) ([]int, error) {
	file := filepath.Join(string(d), "reached")
	text, err := os.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	var ids []int
	for word := range strings.FieldsSeq(string(text)) {
		id, err := strconv.Atoi(word)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		ids = append(ids, id)
	}
	return ids, os.Remove(file)
}

// suiteTester runs the conformance suite. All mutants share the plugin's server.
type suiteTester struct {
	*subject.Plugin
	switchDir
	seed  uint64
	redis *redis.Client // of the container that the plugin uses; nil for other stores
}

func (t *suiteTester) checks() []kit.Check { return checks.For(t.Kind()) }

func (t *suiteTester) start(ctx context.Context, id int) (func(context.Context, kit.Check) kit.Result, func(), error) {
	// A mutant must not see what an earlier one stored.
	if err := errors.Join(os.RemoveAll(t.Data()), os.Mkdir(t.Data(), 0o700), t.activate(id)); err != nil {
		return nil, nil, err
	}
	if t.redis != nil {
		if err := flushRedis(ctx, t.redis); err != nil {
			return nil, nil, err
		}
	}

	namespace := "conf_" + store.NewClaimID().String()[:12]
	suite := &kit.Suite{Subject: isolated{suiteTester: t, namespace: namespace}, Seed: t.seed}
	open := sync.OnceValue(func() error {
		_, err := suite.Start(ctx)
		return err
	})

	run := func(ctx context.Context, c kit.Check) kit.Result {
		if err := open(); err != nil {
			return kit.Result{Check: c, Outcome: kit.Error, Inconclusive: true, Reason: err.Error()}
		}
		return suite.Run(ctx, c)
	}
	return run, func() { _ = suite.Close() }, nil // a mutant may fail to close
}

// flushRedis deletes all keys. It waits for a script that an earlier mutant left looping, which
// ends at the limit in switch.go.txt.
func flushRedis(ctx context.Context, c *redis.Client) error {
	for {
		err := c.FlushAll(ctx).Err()
		if !redis.HasErrorPrefix(err, "BUSY") && !os.IsTimeout(err) {
			return err
		}
		if err := wait.For(ctx, time.Second); err != nil {
			return err
		}
	}
}

func (t *suiteTester) takeReached(ctx context.Context) (ids []int, err error) {
	if t.redis == nil {
		return t.switchDir.takeReached(ctx)
	}
	err = t.redis.SMembers(ctx, "reached").ScanSlice(&ids)
	return ids, err
}

func (t *suiteTester) Close() error {
	if t.redis != nil {
		defer t.redis.Close()
	}
	return t.Plugin.Close()
}

// Lacks adds the clock of [redisEdits] to the plugin's capabilities.
func (t *suiteTester) Lacks(need kit.Needs) string {
	if need == kit.NeedClock && t.redis != nil {
		return ""
	}
	return t.Plugin.Lacks(need)
}

func (t *suiteTester) SetClock(ctx context.Context, ahead time.Duration) error {
	if t.redis == nil {
		return t.Plugin.SetClock(ctx, ahead)
	}
	return t.redis.Set(ctx, "clock", int(ahead.Seconds()), 0).Err()
}

// isolated is a plugin with another default namespace.
type isolated struct {
	*suiteTester
	namespace string
}

func (p isolated) Open(ctx context.Context, namespace string) (kit.Process, error) {
	return p.Plugin.Open(ctx, cmp.Or(namespace, p.namespace))
}

func (p isolated) OpenLinked(ctx context.Context, namespace string) (kit.Process, kit.Link, error) {
	return p.Plugin.OpenLinked(ctx, cmp.Or(namespace, p.namespace))
}

func (p isolated) StartHost(ctx context.Context, namespace string, req store.ClaimRequest) (kit.Host, error) {
	return p.Plugin.StartHost(ctx, cmp.Or(namespace, p.namespace), req)
}
