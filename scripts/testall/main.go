// Command testall runs the tests: those of all packages, and the conformance suite on each
// plugin in each variant, side by side, while the servers' images are made. make test calls
// it.
//
//	go run ./scripts/testall [flags] [all | ./PACKAGES… | race:./PACKAGES… | PLUGIN | PLUGIN/VARIANT | "[nice] COMMAND" …]
//
// A line tells of each package and variant that ends, with all output of what failed. The
// closing lines say what was skipped, repeated, not tested and what failed, with the command
// that runs just that. The exit status is 1 if something failed or nothing ran.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

func main() {
	file := flag.String("o", "", "also write the closing lines to this `file`")
	repeats := flag.Int("repeat", 2, "how often a package or variant that failed is run again, alone")
	most := flag.Int("jobs", 8, "how many packages and variants run side by side at most; fewer do while the machine is busy")
	reports := flag.String("report", "", "write each variant's certificate into a folder of this `directory`")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	named := flag.Args()
	if len(named) == 0 {
		named = []string{"all"}
	}
	tasks, err := plan(named)
	if err == nil {
		err = test(ctx, certified(tasks, *reports), *repeats, *most, *file)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "testall:", err)
		os.Exit(1)
	}
}

func test(ctx context.Context, tasks []task, repeats, most int, file string) error {
	p := newProvider()
	r := &runner{out: os.Stdout, pace: newPace(most), provider: p, began: time.Now(), ci: os.Getenv("CI") == "true"}
	go p.provide(order(tasks), os.Stdout)
	idle, total := processors()
	results := r.run(ctx, tasks)
	if idleNow, now := processors(); now > total {
		fmt.Printf("%s all have run; the processors had %d %% of the time to spare\n", r.clock(), 100*(idleNow-idle)/(now-total))
	}
	repeated := r.repeat(ctx, results, repeats)
	var closing strings.Builder
	err := report(&closing, results, repeated, r.ci)
	if ctx.Err() != nil {
		err = errInterrupted
	}
	fmt.Printf("\n%s", closing.String())
	if file != "" {
		err = errors.Join(err, os.WriteFile(file, []byte(closing.String()), 0o644))
	}
	return err
}

// certified lets each variant write its certificate into a folder of a directory.
func certified(tasks []task, dir string) []task {
	for i, t := range tasks {
		if t.server && dir != "" {
			tasks[i].command = append(t.command, "-report="+filepath.Join(dir, strings.ReplaceAll(t.name, "/", "-")))
		}
	}
	return tasks
}
