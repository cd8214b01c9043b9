package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/conformance/containers"
	"github.com/anarchon-go/anarchon/conformance/kit"
)

// packageTester runs the tests of a package, each as one check.
type packageTester struct {
	switchDir
	dir, binary string
	tests       []kit.Check
	env         []string // added to the environment of the tests
}

func openPackageTests(ctx context.Context, spec testerSpec) (tester, error) {
	dir := spec.dir
	tmp, err := os.MkdirTemp("", "mutate")
	if err != nil {
		return nil, err
	}
	t := &packageTester{switchDir: switchDir(tmp), dir: dir, binary: filepath.Join(tmp, "tests")}
	out, err := exec.CommandContext(ctx, "go", "test", "-C", dir, "-c", "-vet=off", "-o", t.binary).CombinedOutput()
	if err == nil {
		out, err = exec.CommandContext(ctx, t.binary, "-test.list=^Test.*("+cmp.Or(spec.tests, ".")+")").CombinedOutput()
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("building the tests of %s: %w\n%s", dir, err, out), t.Close())
	}
	for name := range strings.FieldsSeq(string(out)) {
		t.tests = append(t.tests, kit.Check{ID: name})
	}
	if dir == redisStore {
		return withRedisServer(ctx, t)
	}
	return t, nil
}

func (t *packageTester) checks() []kit.Check { return t.tests }
func (t *packageTester) Close() error        { return os.RemoveAll(string(t.switchDir)) }

func (t *packageTester) start(_ context.Context, id int) (func(context.Context, kit.Check) kit.Result, func(), error) {
	return t.run, func() {}, t.activate(id)
}

// run reports a failure as inconclusive unless it repeats, because an exit code does not distinguish
// a test that was disturbed by load.
func (t *packageTester) run(ctx context.Context, c kit.Check) kit.Result {
	res := t.runOnce(ctx, c)
	if res.Outcome.Bad() {
		res.Inconclusive = !t.runOnce(ctx, c).Outcome.Bad() || ctx.Err() != nil
	}
	return res
}

// testsOfScriptFlags fail if Redis's read-only scripts are allowed to write; see switch.go.txt.
var testsOfScriptFlags = []string{"TestControlOnRestrictedServer", "TestReadOnly"}

func (t *packageTester) runOnce(ctx context.Context, c kit.Check) kit.Result {
	// In short mode, the tests against the model use fewer seeds, but tests that start a server are skipped.
	short := fmt.Sprint("-test.short=", strings.HasSuffix(c.ID, "Model"))
	cmd := exec.CommandContext(ctx, t.binary, short, "-test.failfast", "-test.run=^"+c.ID+"$")
	cmd.Dir, cmd.Env = t.dir, append(os.Environ(), t.env...)
	if slices.Contains(testsOfScriptFlags, c.ID) {
		cmd.Env = append(cmd.Env, "MUTANT_KEEP_FLAGS=1")
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return kit.Result{Check: c, Outcome: kit.Fail, Reason: fmt.Sprintf("%v: %s", err, bytes.TrimSpace(out))}
	}
	return kit.Result{Check: c, Outcome: kit.Pass}
}

// redisTester runs the Redis backend's tests. They share one server, which records the mutants that
// they reach.
type redisTester struct {
	*packageTester
	server *containers.Container
	client *redis.Client
}

func withRedisServer(ctx context.Context, t *packageTester) (tester, error) {
	server, err := containers.Start(ctx, containers.Spec{
		Image: "redis-8.6", Command: []string{"redis-server", "--bind", "0.0.0.0", "--protected-mode", "no", "--save", ""}, Port: 6379, Ready: "Ready to accept connections",
	})
	if err != nil {
		return nil, errors.Join(err, t.Close())
	}
	ip, err := server.IP(ctx) // bypasses the engine's proxy, as the tests do
	if err != nil {
		return nil, errors.Join(err, server.Remove(), t.Close())
	}
	t.env = []string{"ANARCHON_TEST_REDIS_URL=redis://" + net.JoinHostPort(ip, "6379")}
	return &redisTester{t, server, redis.NewClient(&redis.Options{Addr: server.Addr()})}, nil
}

func (t *redisTester) start(ctx context.Context, id int) (func(context.Context, kit.Check) kit.Result, func(), error) {
	return t.run, func() {}, errors.Join(t.activate(id), flushRedis(ctx, t.client))
}

// takeReached returns anyMutant after a test that recorded nothing, because that test ran its
// scripts on a server of its own.
func (t *redisTester) takeReached(ctx context.Context) (ids []int, err error) {
	if err = t.client.SMembers(ctx, "reached").ScanSlice(&ids); len(ids) == 0 {
		ids = []int{anyMutant}
	}
	return ids, err
}

func (t *redisTester) Close() error {
	return errors.Join(t.client.Close(), t.server.Remove(), t.packageTester.Close())
}
