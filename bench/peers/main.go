package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"github.com/anarchon-go/anarchon/storekit"
)

func main() {
	for _, factory := range backends {
		storekit.Embed(factory)
	}
	logging.Disable()
	if text := os.Getenv(childConfigVariable); text != "" {
		var o childConfig
		check(json.Unmarshal([]byte(text), &o))
		runChild(o, os.Stdin, os.Stdout)
		return
	}

	jobs := flag.Int("jobs", 1000, "number of jobs that are due simultaneously")
	slots := flag.Int("slots", 4, "number of slots to measure")
	rounds := flag.Int("rounds", 1, "measurements per scheduler; use several if the machine's speed varies")
	waiting := flag.Int("waiting", 10_000, "number of idle jobs in the memory measurement")
	only := flag.String("only", "", "measure only the scheduler with this name")
	store := flag.String("store", "", "measure only schedulers that use this store")
	flag.Parse()
	if *rounds < 1 {
		log.Fatalf("-rounds is %d; it must be at least 1", *rounds)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := compare(ctx, os.Stdout, workload{*jobs, period, *slots}, *rounds, *waiting, func(s subject) bool { return (*only == "" || s.name == *only) && (*store == "" || s.store == *store) }); err != nil {
		log.Fatal(err)
	}
}

// period is the time between slots. Every scheduler must support it, so it is a whole number of
// seconds that divides a minute.
const period = 4 * time.Second

// compare measures the wanted subjects one at a time and prints the tables. If a subject fails, the
// others are still measured.
func compare(ctx context.Context, out io.Writer, w workload, rounds, waiting int, wanted func(subject) bool) error {
	where, began := machine(), loadAverage()
	var rows, waits [][]string
	var failed []error
	results := make([]result, len(subjects))
	for round := range rounds {
		for i, s := range subjects {
			if !wanted(s) || ctx.Err() != nil {
				continue
			}
			log.Printf("round %d of %d: %s on %s", round+1, rounds, s.name, s.store)
			r, err := measure(ctx, i, w)
			if err != nil {
				failed = append(failed, fmt.Errorf("%s on %s: %w", s.name, s.store, err))
				continue
			}
			results[i] = results[i].plus(r)
		}
	}
	for _, r := range results {
		if r.rounds > 0 {
			rows = append(rows, r.row())
		}
	}
	for i, s := range idleSubjects {
		if !wanted(s) || ctx.Err() != nil {
			continue
		}
		log.Printf("%s, waiting", s.name)
		m, err := measureIdle(ctx, i, waiting)
		twice, errTwice := measureIdle(ctx, i, 2*waiting)
		if err := errors.Join(err, errTwice); err != nil {
			failed = append(failed, fmt.Errorf("%s, waiting: %w", s.name, err))
			continue
		}
		waits = append(waits, m.row(s.name, twice))
	}
	fmt.Fprintf(out, "%s; load average %s before and %s after\n\n", where, began, loadAverage())
	fmt.Fprintf(out, "%d jobs due at once on %d instances, every %v, %d × %d slots:\n\n", w.jobs, instances, w.period, rounds, w.slots)
	table(out, runsHead, rows)
	fmt.Fprintf(out, "%d jobs that wait in one process:\n\n", waiting)
	table(out, waitsHead, waits)
	return errors.Join(failed...)
}
