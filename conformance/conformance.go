package conformance

import (
	"context"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/transient"
	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/report"
	"github.com/anarchon-go/anarchon/conformance/session"
	"github.com/anarchon-go/anarchon/conformance/subject"
	"github.com/anarchon-go/anarchon/internal/inconclusive"
	"github.com/anarchon-go/anarchon/internal/tail"
)

// Options say what is judged, and how.
type Options struct {
	// Plugin is a directory with a plugin's main package, which is built first, or
	// a built plugin. A relative path counts from where the command was typed, or
	// from a directory above the test's, up to the module's root.
	Plugin string
	// Variant of the plugin's conformance.yaml; empty: the only one, or "default".
	Variant string
	// Config holds options of the plugin as a user writes them. They replace those
	// of the variant.
	Config map[string]string
	// Report is a directory for the report's files; empty: none are written.
	Report string
	// Seed repeats the random draws of an earlier run; 0 draws a seed.
	Seed uint64
}

// testSettings holds what differs between [Run] and this package's TestConformance.
type testSettings struct {
	again     func(id string, seed uint64) string // returns the command that repeats a check
	noRetries bool                                // leaves all retries to the test runner
	afterPass func()                              // if not nil, is called after cleanup if no check failed
}

// Run judges a plugin: each check is a parallel subtest of t, and when all are
// over the verdict on them fails t if anything is wrong, or missing. The checks
// begin when the test function that called Run returns.
func Run(t *testing.T, o Options) {
	t.Helper()
	run(t, o, testSettings{again: func(id string, seed uint64) string { return o.again(t.Name(), id, seed) }})
}

// again says how to repeat a check of a test. The command takes the seed without a
// change of the test.
func (o Options) again(test, id string, seed uint64) string {
	return fmt.Sprintf("go test -run '%s/%s$', with Options.Seed %d\n     or:  %s", test, id, seed, o.subject().Again(id, seed))
}

// subject says which plugin is opened, and how.
func (o Options) subject() subject.Options {
	return subject.Options{Path: o.Plugin, Variant: o.Variant, Config: o.Config}
}

// run implements Run.
func run(t *testing.T, o Options, settings testSettings) {
	t.Helper()
	passed := false // t.Failed is not enough, because an inconclusive result may leave it false
	t.Cleanup(func() {
		if passed && !t.Failed() && settings.afterPass != nil {
			settings.afterPass()
		}
	})
	ctx := launchContext(t)
	if o.Seed == 0 {
		o.Seed = inconclusive.Seed()
	}
	must := func(err error) {
		t.Helper()
		if err == nil {
			return
		}
		text := fmt.Sprintf("error: %v\n%s", err, failed(label(o.Plugin, o.Variant), "no check: error: "+err.Error()))
		if transient.Is(err) {
			inconclusive.Fatalf(t, "%s", text)
		}
		t.Fatal(text)
	}
	if o.Report != "" {
		path, err := subject.Out(o.Report)
		must(err)
		must(report.Ready(path))
	}
	out, began := openConsole(t), time.Now()
	out.Printf("conformance of %s, seed %d: finding, building and opening the plugin", o.Plugin, o.Seed)
	t.Attr("subject", label(o.Plugin, o.Variant)) // for readers of go test -json: which run was it?
	words := &tail.Buffer{Keep: 16 << 10}
	opens := o.subject()
	opens.Logger = slog.New(slog.NewTextHandler(words, &slog.HandlerOptions{Level: slog.LevelWarn}))
	p, err := subject.Load(ctx, opens)
	must(err)
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			reportFailure(t, transient.Is(err), "error: %v", err)
		}
	})
	if settings.noRetries {
		ctx = transient.WithoutRetries(ctx)
	}
	s, err := session.Open(ctx, &kit.Suite{Subject: p, Seed: o.Seed}, p.Kind())
	must(err)
	out.Printf("built and opened after %.1f s", time.Since(began).Seconds())
	t.Cleanup(func() {
		passed = finish(t, s, label(o.Plugin, o.Variant), o.Report, out)
		if text := words.String(); !passed && text != "" {
			t.Logf("the last warnings of plugins and host:\n%s", text)
		}
	})
	progress := func(res kit.Result) { out.Print(s.Progress(res)) }
	others := &crew{session: s, told: progress, selected: map[string]chan kit.Result{}}
	for _, c := range s.Checks() {
		t.Run(c.ID, func(t *testing.T) {
			var res kit.Result
			if c.Alone || c.Basic { // these run now, before all others
				res = s.Run(ctx, c)
				progress(res)
			} else {
				others.selects(c.ID)
				t.Parallel()
				res = others.result(ctx, c)
			}
			tell(t, res, settings.again(c.ID, o.Seed))
		})
	}
}

// tell makes a result one of go test's.
func tell(t *testing.T, res kit.Result, again string) {
	for _, reason := range res.Retries {
		inconclusive.LogRetry(t, reason)
	}
	switch res.Outcome {
	case kit.Pass:
		for _, f := range res.Figures {
			t.Logf("%s: %s", f.Name, f.Value)
		}
	case kit.Skip:
		t.Skip(res.Reason)
	default:
		reportFailure(t, res.Inconclusive, "%s  again:  %s", res.Text(), again)
	}
}

// reportFailure reports a final failure, or an inconclusive result that the test runner may retry.
func reportFailure(t *testing.T, isInconclusive bool, format string, args ...any) {
	t.Helper()
	if isInconclusive {
		inconclusive.Errorf(t, format, args...)
	} else {
		t.Errorf(format, args...)
	}
}

// onlyInconclusive reports whether every problem of the verdict is an inconclusive check.
func onlyInconclusive(r *report.Report) bool {
	explained := map[string]bool{}
	for _, res := range r.Results {
		explained[problem(res)] = res.Inconclusive
	}
	return !slices.ContainsFunc(r.Verdict.Problems, func(p string) bool { return !explained[p] })
}

// problem returns the line with which a verdict names a check that failed.
func problem(res kit.Result) string { return fmt.Sprintf("%s: %v", res.Check.ID, res.Outcome) }

// label names a run: the plugin's directory and the variant.
func label(plugin, variant string) string {
	if variant == "" {
		variant = "default"
	}
	return filepath.Base(plugin) + "/" + variant
}

// failed is a line that says on its own what failed, to be found in a long log.
// make test repeats such lines at its end.
func failed(label, what string) string {
	what, _, _ = strings.Cut(what, "\n")
	return fmt.Sprintf("conformance: FAILED %s: %s", label, what)
}

// failures are the lines of all that is wrong with a run.
func failures(r *report.Report, label string) string {
	var b strings.Builder
	said := map[string]bool{}
	for _, res := range r.Results {
		if res.Outcome.Bad() {
			said[problem(res)] = true
			fmt.Fprintln(&b, failed(label, fmt.Sprintf("%s: %v: %s", res.Check.ID, res.Outcome, res.Reason)))
		}
	}
	for _, p := range r.Verdict.Problems {
		if !said[p] {
			fmt.Fprintln(&b, failed(label, p))
		}
	}
	return b.String()
}

func families(all []kit.Check) (names []string) {
	for _, c := range all {
		if f := c.Family(); !slices.Contains(names, f) {
			names = append(names, f)
		}
	}
	return names
}

// finish judges the run and writes the report, if a directory for it was given. It
// reports whether the verdict is good and the subject was closed.
func finish(t *testing.T, s *session.Session, label, dir string, out *log.Logger) (passed bool) {
	if s.Done() == 0 && !t.Failed() {
		t.Errorf("error: -run and -skip leave none of the %d checks; a check is TestConformance/FAMILY/NAME, a family without the last part, and the families are %s", len(s.Checks()), strings.Join(families(s.Checks()), ", "))
	}
	r, err := s.Close()
	if err != nil {
		reportFailure(t, transient.Is(err), "error: closing the subject: %v", err)
	}
	passed = r.Verdict.OK && err == nil
	out.Print(r.Table())
	if !r.Verdict.OK {
		reportFailure(t, onlyInconclusive(r), "%s\n%s\n%s", r.Line(), r.Verdict, failures(r, label))
	}
	if dir == "" {
		return passed
	}
	path, err := subject.Out(dir)
	if err == nil {
		err = r.Write(path)
	}
	if err != nil {
		t.Errorf("error: writing the report: %v", err)
		return passed
	}
	out.Printf("report: %s", path)
	return passed
}

// timeNeeded is what a run may take on a slow machine, build included.
const timeNeeded = 4 * time.Minute

// launchContext ends with the test's own deadline, and fails the test at once if
// that is too near: a run that is killed half way says nothing.
func launchContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background()) // t's own ends before its cleanups
	t.Cleanup(cancel)
	end, limited := t.Deadline()
	if !limited {
		return ctx
	}
	if left := time.Until(end); left < timeNeeded {
		t.Fatalf("error: go test ends this run in %v, and it may need %v; pass -timeout %v, or -timeout 0 for no limit", left.Round(time.Second), timeNeeded, 2*timeNeeded)
	}
	ctx, stop := context.WithDeadline(ctx, end.Add(-10*time.Second))
	t.Cleanup(stop)
	return ctx
}

// crew makes the checks of parallel subtests, more at once than go test lets run, since they
// mostly wait. Which are selected is known when the first of them goes on.
type crew struct {
	session *session.Session
	told    func(kit.Result)

	begin    sync.Once
	selected map[string]chan kit.Result
}

// selects takes a check on. All are taken on before the first is waited for.
func (c *crew) selects(id string) { c.selected[id] = make(chan kit.Result, 1) }

// result waits for what comes of a check.
func (c *crew) result(ctx context.Context, check kit.Check) kit.Result {
	c.begin.Do(func() { go c.work(ctx) })
	if res, ok := <-c.selected[check.ID]; ok {
		return res
	}
	return kit.Result{Check: check, Outcome: kit.Error, Inconclusive: true, Reason: fmt.Sprintf("it was not begun: %v", context.Cause(ctx))}
}

func (c *crew) work(ctx context.Context) {
	c.session.RunAll(ctx, atOnce(), func(k kit.Check) bool { return c.selected[k.ID] != nil }, func(res kit.Result) {
		c.told(res)
		c.selected[res.Check.ID] <- res
	})
	for _, ch := range c.selected {
		close(ch)
	}
}

// atOnce is what the flag -parallel says, if it is given.
func atOnce() int {
	if f := flag.Lookup("test.parallel"); f != nil {
		if n, err := strconv.Atoi(f.Value.String()); err == nil && n != runtime.GOMAXPROCS(0) {
			return n
		}
	}
	return session.AtOnce()
}

// openConsole returns where a person looks while the run goes on. go test keeps
// the output of a test back until it ends, and drops it if the test passes and
// -v is not given; so the lines then go to where the go command itself writes,
// if the system tells where that is and it is a terminal or a pipe.
func openConsole(t *testing.T) *log.Logger {
	if !testing.Verbose() {
		if f := goCommandOutput(); f != nil {
			t.Cleanup(func() { f.Close() })
			return log.New(f, "", 0)
		}
	}
	return log.New(os.Stdout, "", 0)
}

// goCommandOutput opens the standard error of the go command that started this
// test, or returns nil. A regular file is left alone: two writers with a place
// each would write over one another.
func goCommandOutput() *os.File {
	proc := fmt.Sprintf("/proc/%d", os.Getppid())
	exe, err := os.Readlink(proc + "/exe")
	if err != nil || filepath.Base(exe) != "go" {
		return nil
	}
	path := proc + "/fd/2"
	st, err := os.Stat(path)
	if err != nil || st.Mode()&(os.ModeNamedPipe|os.ModeCharDevice) == 0 {
		return nil
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return nil
	}
	return f
}
