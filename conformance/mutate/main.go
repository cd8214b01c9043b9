// Command mutate measures which bugs the conformance suite misses. It changes each condition, write
// and error check of the Redis scripts, the SQL template and storekit/record, one at a time, and
// runs the suite on each such mutant. docs/internals/development.md describes the method.
package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"time"
)

const (
	harmlessFile = "conformance/mutate/harmless.txt"
	stateFile    = "report/mutation.json"
)

type options struct {
	only, testers, checks *regexp.Regexp
	changed               *regexp.Regexp // nil if the flag is not given
	sample, workers       int
	budget                time.Duration
	seed                  uint64
	harmless, list        bool
}

func main() {
	log.SetFlags(log.Ltime)
	o := options{only: regexp.MustCompile(""), testers: regexp.MustCompile(""), checks: regexp.MustCompile("")}
	flag.TextVar(o.only, "only", o.only, "try only the mutants whose key matches this regular `expression`; a key starts with the file's path")
	flag.IntVar(&o.sample, "sample", 100, "try only this `percentage` of the mutants")
	flag.TextVar(o.testers, "testers", o.testers, "use only the testers that match this regular `expression`, such as plugins/nats:lease or storekit/record:tests")
	flag.TextVar(o.checks, "checks", o.checks, "try only the checks and tests that match this regular `expression`")
	flag.DurationVar(&o.budget, "budget", 0, "try only checks that take this `duration` per mutant and tester, and leave a mutant undecided if more remain; 0 means no limit")
	flag.IntVar(&o.workers, "workers", 1, "try `N` mutants of a target concurrently, each on its own server")
	flag.Uint64Var(&o.seed, "seed", 1, "the seed of the sample and of the suite")
	flag.Func("changed", "after an edit, keep the saved results, except that survivors repeat the checks that match this regular `expression`; new checks always run", func(text string) (err error) {
		o.changed, err = regexp.Compile(text)
		return err
	})
	flag.BoolVar(&o.harmless, "harmless", false, "try all checks on the mutants that are listed as harmless, instead of only the most promising ones")
	flag.BoolVar(&o.list, "list", false, "print the keys of the selected mutants, and run nothing")
	flag.Parse()
	if flag.NArg() > 0 || o.sample < 1 || o.sample > 100 || o.budget < 0 || o.workers < 1 {
		log.Fatal("mutate takes no arguments, -sample must be between 1 and 100, -budget at least 0 and -workers at least 1; see -help")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, o); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, o options) error {
	all, files, err := instrument()
	if err != nil {
		return err
	}
	selected := slices.DeleteFunc(slices.Clone(all), func(m mutant) bool { return !o.selects(m.key) })
	if len(selected) == 0 {
		return fmt.Errorf("-only and -sample select none of the %d mutants; -list prints their keys", len(all))
	}
	if o.list {
		for _, m := range selected {
			fmt.Println(m.key)
		}
		return nil
	}
	text, err := os.ReadFile(harmlessFile)
	if err != nil {
		return err
	}
	listed, err := parseHarmless(string(text))
	if err != nil {
		return err
	}
	tmp, err := os.MkdirTemp("", "mutate")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	build, err := identifyBuild(all, files, o.seed)
	if err := errors.Join(err, useOverlay(tmp, files), os.MkdirAll(filepath.Dir(stateFile), 0o755)); err != nil {
		return err
	}
	c := &campaign{all: all, seed: o.seed, budget: o.budget, testers: o.testers, checks: o.checks, workers: o.workers}
	if !o.harmless {
		c.brief = listed
	}
	if c.state, err = loadState(stateFile, build, o.changed); err != nil {
		return err
	}

	errs := make([]error, len(groups))
	var wg sync.WaitGroup
	for i, g := range groups {
		wg.Go(func() {
			if errs[i] = c.runGroup(ctx, g, selected); errs[i] != nil {
				log.Print(errs[i])
			}
		})
	}
	wg.Wait()
	if !writeScore(os.Stdout, all, selected, c.state.Results, listed) || errors.Join(errs...) != nil {
		return fmt.Errorf("the campaign failed: add a check for each survivor or explain it in %s, delete stale entries there, and run again to resume undecided mutants", harmlessFile)
	}
	return nil
}

// selects reports whether the mutant with that key is tried. The sample depends only on the seed
// and the key, so a larger sample contains a smaller one.
func (o options) selects(key string) bool {
	sum := sha256.Sum256(fmt.Append(nil, o.seed, key))
	return o.only.MatchString(key) && (int(sum[0])<<8|int(sum[1]))%100 < o.sample
}

// identifyBuild returns hashes of everything that saved results depend on: the instrumented files,
// this executable, which contains the suite, the testers' settings and tests, and the seed.
func identifyBuild(all []mutant, files map[string]string, seed uint64) (build, error) {
	self, err := os.Executable()
	if err != nil {
		return build{}, err
	}
	paths := []string{self}
	for _, g := range groups {
		for _, spec := range g.testers {
			for _, pattern := range []string{"*.yaml", "*.go", "*store/*.go"} {
				more, _ := filepath.Glob(filepath.Join(spec.dir, pattern))
				paths = append(paths, more...)
			}
		}
	}
	h := sha256.New()
	fmt.Fprint(h, files, seed)
	for _, p := range paths {
		text, err := os.ReadFile(p)
		if err != nil {
			return build{}, err
		}
		h.Write(text)
	}
	return build{Mutants: fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, all))), Files: fmt.Sprintf("%x", h.Sum(nil))}, nil
}
