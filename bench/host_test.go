package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
	"github.com/anarchon-go/anarchon/storekit"
)

// hostConfig configures an instance. It is the first line on the instance's standard input. Each
// later line requests a report for a slot, and the instance exits at the end of the input.
type hostConfig struct {
	Name   string
	Plugin pluginConfig

	Program string `json:"-"` // the test binary that runs the instance and its plugin; empty for this one

	Jobs   int             // number of burst jobs, named by burstJob
	Slots  hostprog.Series // when they are due
	Takes  time.Duration   // duration of each run
	Timing core.Timing

	Held       int // number of jobs named held/N, which are due at HeldSlots and run until shutdown
	HeldSlots  hostprog.Series
	HeldTiming core.Timing
}

// pluginConfig holds the fields of storekit.Plugin that depend on the store.
type pluginConfig struct {
	Name   string
	Config map[string]any
	Env    []string
}

// hostReport is an instance's response to a report request.
type hostReport struct {
	PluginPID int
	Counts    map[string]int // see countingStore
	Starts    []int32        // the slot's start delays in milliseconds; only for schedules with a finite Count
}

// hostMain is the main function of an instance.
func hostMain(in io.Reader, out io.Writer) error {
	input := json.NewDecoder(in)
	var cfg hostConfig
	if err := input.Decode(&cfg); err != nil {
		return fmt.Errorf("configuration of an instance: %w", err)
	}

	plugin := storekit.Plugin{Name: cfg.Plugin.Name, Config: cfg.Plugin.Config, Env: cfg.Plugin.Env, Logger: quiet}
	client, err := storekit.Open(context.Background(), plugin)
	if err != nil {
		return err
	}
	defer client.Close()

	counting := newCountingStore(client)
	scheduler, err := core.New(counting, core.Options{Instance: cfg.Name, Logger: quiet, OnEvent: counting.onEvent})
	if err != nil {
		return err
	}
	if err := cfg.add(scheduler, counting); err != nil {
		return err
	}

	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- scheduler.Run(ctx) }()

	enc := json.NewEncoder(out)
	for slot := int64(0); input.Decode(&slot) == nil; {
		if err := enc.Encode(counting.report(slot)); err != nil {
			return err
		}
	}

	stop()
	return <-ended
}

func burstJob(i int) string { return fmt.Sprintf("burst/%06d", i) }

func (cfg *hostConfig) add(scheduler *core.Scheduler, counting *countingStore) error {
	for i := range cfg.Jobs {
		handler := func(ctx context.Context, run core.Run) error {
			counting.recordStart(run, cfg.Slots.Count > 0)
			if cfg.Takes > 0 {
				time.Sleep(cfg.Takes)
			}
			return nil
		}
		err := scheduler.Add(core.Job{Name: burstJob(i), Schedule: cfg.Slots, Timing: cfg.Timing, Handler: handler})
		if err != nil {
			return err
		}
	}

	for i := range cfg.Held {
		handler := func(ctx context.Context, run core.Run) error {
			counting.add("held run", 1)
			counting.recordStart(run, false)
			<-ctx.Done()
			if !errors.Is(context.Cause(ctx), core.ErrStopped) {
				counting.add("held run cancelled", 1)
			}
			return nil
		}
		name := fmt.Sprintf("held/%06d", i)
		err := scheduler.Add(core.Job{Name: name, Schedule: cfg.HeldSlots, Timing: cfg.HeldTiming, Handler: handler})
		if err != nil {
			return err
		}
	}
	return nil
}
