package hostprog

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

// Config configures an instance.
type Config struct {
	Name      string // of the instance
	Open      Opener `json:"-"`
	Jobs      []Job
	Asks      []OperatorRequest // operator requests to perform while running
	Lease     time.Duration     // 0 selects core's default, here and in the next three fields
	Heartbeat time.Duration
	Jitter    time.Duration
	Stop      time.Duration // stop timeout
	Grace     time.Duration
	History   int           // core's HistorySize; 0 selects the default
	Ahead     time.Duration // offset of this instance's clock; negative means behind
	Log       io.Writer     `json:"-"` // where the logs of host and plugin go
}

// Opener opens an instance's store. It calls report with the plugin's process ID whenever the plugin
// becomes ready, and with an error whenever it goes down.
type Opener func(ctx context.Context, log *slog.Logger, report func(pid int, err error)) (Store, error)

// Store is a store that the instance closes.
type Store interface {
	store.Store
	io.Closer
}

// Run runs an instance until ctx is done and it has stopped gracefully. It
// writes [Line]s to out.
func Run(ctx context.Context, out io.Writer, c Config) error {
	w := &writer{out: out, instance: c.Name}
	log := slog.New(slog.NewTextHandler(c.Log, &slog.HandlerOptions{Level: slog.LevelWarn}))

	plugin, err := c.Open(ctx, log, w.writePluginState)
	if err != nil {
		return err
	}
	defer plugin.Close()

	s, err := core.New(traced(plugin, w), core.Options{
		// Add the start time, because instance names must be unique per process start.
		Instance: fmt.Sprintf("%s-%d", c.Name, time.Now().UnixMilli()),
		Timing:   core.Timing{Lease: c.Lease, Heartbeat: c.Heartbeat, Jitter: c.Jitter, StopTimeout: c.Stop, HistorySize: c.History},
		Grace:    c.Grace,
		Logger:   log,
		OnEvent:  w.writeEvent,
		Now:      func() time.Time { return time.Now().Add(c.Ahead) },
	})
	if err != nil {
		return err
	}

	for _, j := range c.Jobs {
		if err := s.Add(j.coreJob(w)); err != nil {
			return err
		}
	}
	for _, a := range c.Asks {
		go a.perform(ctx, s, w)
	}

	w.write(Line{What: "ready"})
	defer w.write(Line{What: "stopped"})
	return s.Run(ctx)
}
