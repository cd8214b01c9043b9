// Command mutate measures the share of bugs that the conformance suite finds by itself.
//
// A mutant is one small change to the Redis scripts, the SQL template or storekit/record: an operand
// of a condition is forced to true or false, a write is dropped, or a returned error becomes nil.
// Each plugin is built once with all mutants, through an overlay, and a file beside the executable
// selects one. The overlay also gives Redis a settable clock.
//
// Every check first runs on the original code and records the mutants that would change its
// execution. Each mutant of a random sample then runs those checks until one fails. An inconclusive
// result kills a mutant only if it repeats right after the original code has passed. Mutants that
// break no promise stay in the sample and count as survivors.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"sync"
	"syscall"
)

func main() {
	log.SetFlags(log.Ltime)
	only := regexp.MustCompile("")
	flag.TextVar(only, "only", only, "sample only the mutants whose key matches this regular `expression`; a key starts with the file's path")
	size := flag.Int("sample", 60, "the `number` of mutants to try")
	seed := flag.Uint64("seed", 1, "the seed of the sample and of the suite")
	flag.Parse()
	if flag.NArg() > 0 || *size < 1 {
		log.Fatal("mutate takes no arguments, and -sample must be at least 1; see -help")
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, only, *size, *seed); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, only *regexp.Regexp, size int, seed uint64) error {
	all, files, err := instrument()
	if err != nil {
		return err
	}

	all = slices.DeleteFunc(all, func(m mutant) bool { return !only.MatchString(m.key) })
	if len(all) == 0 {
		return fmt.Errorf("-only %q matches no mutant; give a part of a path, such as lease_claim.lua", only)
	}

	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	sample := all[:min(size, len(all))]

	tmp, err := os.MkdirTemp("", "mutate")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	if err := useOverlay(tmp, files); err != nil {
		return err
	}

	var killed sync.Map // the keys of the killed mutants
	errs := make([]error, len(testers))
	var wg sync.WaitGroup
	for i, spec := range testers {
		wg.Go(func() { errs[i] = runTester(ctx, spec, seed, sample, &killed) })
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}

	kills := 0
	for _, m := range sample {
		if _, ok := killed.Load(m.key); ok {
			kills++
		} else {
			fmt.Printf("survived, line %d: %s\n", m.line, m.key)
		}
	}
	fmt.Printf("the suite killed %d of %d mutants, sampled from %d with seed %d\n", kills, len(sample), len(all), seed)
	return nil
}
