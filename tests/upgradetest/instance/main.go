// Command instance runs three jobs on a lease store until its standard input is closed, and prints
// a line for each event that the tests check. It must compile with the packages of the previous release.
//
// Each line of standard input lists methods, PauseAll or ResumeAll. The command calls them under one
// context of 10 s, and exits if one fails.
//
// Usage: instance NAME PLUGIN CONFIG, where CONFIG holds the options of the plugin as JSON
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/storekit"
)

func main() {
	name := os.Args[1]
	plugin := os.Args[2]
	var config map[string]any
	check(json.Unmarshal([]byte(os.Args[3]), &config))

	client, err := storekit.Open(context.Background(), storekit.Plugin{Path: plugin, Config: config})
	check(err)
	defer client.Close()

	s, err := core.New(client, core.Options{
		Instance: name, OnEvent: printEvent,
		Timing: core.Timing{Jitter: core.Disabled, Lease: time.Minute, Heartbeat: time.Second},
	})
	check(err)

	succeed := func(context.Context, core.Run) error { return nil }
	check(s.Add(core.Job{Name: name + "/frequent", Schedule: core.Every(time.Second), Handler: succeed}))
	for _, job := range []string{name + "/long", "shared"} {
		// These jobs catch up one slot at startup, and otherwise run only if they are triggered.
		const interval = 5000 * time.Hour
		check(s.Add(core.Job{Name: job, Schedule: core.Every(interval), Handler: untilCancelled, Timing: core.Timing{CatchUp: interval}}))
	}

	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			call(s, strings.Fields(lines.Text()))
		}
		cancel()
	}()
	check(s.Run(ctx))
}

func call(s *core.Scheduler, methods []string) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()

	by := core.By{Who: "kim", Why: "maintenance"}
	for _, method := range methods {
		switch method {
		case "PauseAll":
			check(s.PauseAll(ctx, 0, by))
		case "ResumeAll":
			check(s.ResumeAll(ctx, by))
		default:
			log.Fatalf("unknown method %q", method)
		}
		fmt.Println("called", method, time.Now().UnixMilli())
	}
}

func untilCancelled(ctx context.Context, run core.Run) error {
	<-ctx.Done()
	fmt.Println("cancelled", run.Job, run.Slot)
	return context.Cause(ctx)
}

func printEvent(e core.Event) {
	switch e := e.(type) {
	case core.Started:
		fmt.Println("started", e.Run.Job, e.Run.Slot)
	case core.Skipped:
		if e.Reason == "paused" {
			fmt.Println("paused", e.Job, e.Last)
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
