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
	if text := os.Getenv(orderVariable); text != "" {
		var o order
		check(json.Unmarshal([]byte(text), &o))
		act(o, os.Stdin, os.Stdout)
		return
	}

	jobs := flag.Int("jobs", 1000, "jobs that are due at once")
	slots := flag.Int("slots", 4, "slots that are measured")
	rounds := flag.Int("rounds", 1, "how often each subject has its turn; where the machine changes its speed, more than once")
	waiting := flag.Int("waiting", 10_000, "jobs that wait")
	only := flag.String("only", "", "the subject of this name alone")
	store := flag.String("store", "", "subjects on this store alone")
	flag.Parse()
	if *rounds < 1 {
		log.Fatalf("-rounds is %d; it must be at least 1", *rounds)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := compare(ctx, os.Stdout, work{*jobs, period, *slots}, *rounds, *waiting, func(s subject) bool { return (*only == "" || s.name == *only) && (*store == "" || s.store == *store) }); err != nil {
		log.Fatal(err)
	}
}

// period is the time between slots: what all can do, in whole seconds that divide a minute.
const period = 4 * time.Second

// compare runs all subjects, one after the other, and prints the tables. One that fails costs its own turn.
func compare(ctx context.Context, out io.Writer, w work, rounds, waiting int, wanted func(subject) bool) error {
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
	for i, s := range waiters {
		if !wanted(s) || ctx.Err() != nil {
			continue
		}
		log.Printf("%s, waiting", s.name)
		m, err := await(ctx, i, waiting)
		twice, errTwice := await(ctx, i, 2*waiting)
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
