package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// member is an instance that runs as a child process.
type member struct {
	*proc.Process
	last hostReport
}

// fleet holds the instances of a service.
type fleet []*member

// launch starts one instance per configuration. If watchDir is not empty, the processes write their
// resource samples there.
func launch(t *testing.T, watchDir string, cfgs ...hostConfig) fleet {
	t.Helper()
	var f fleet
	for i, cfg := range cfgs {
		cfg.Name = fmt.Sprintf("instance %d", i+1)
		// Set the default explicitly, because the zero value cannot be encoded.
		cfg.Timing.Overlap = core.OverlapSkip
		cfg.HeldTiming.Overlap = core.OverlapSkip

		cmd := exec.Command(cmp.Or(cfg.Program, os.Args[0]))
		cmd.Env = append(os.Environ(), envHost+"=1")
		if watchDir != "" {
			cmd.Env = append(cmd.Env, envWatch+"="+watchDir)
			cfg.Plugin.Env = append(cfg.Plugin.Env, envWatch+"="+watchDir)
		}

		m := &member{Process: proc.Start(t, cmd)}
		check(t, json.NewEncoder(m.Stdin).Encode(cfg))
		f = append(f, m)
	}
	return f
}

// refreshReports fetches a new report from every instance.
func (f fleet) refreshReports(t *testing.T) { f.requestReports(t, 0) }

// requestReports is like refreshReports, and the reports include the start delays of slot.
func (f fleet) requestReports(t *testing.T, slot int64) {
	for _, m := range f {
		check(t, json.NewEncoder(m.Stdin).Encode(slot))
	}
	for _, m := range f {
		check(t, json.Unmarshal([]byte(m.Line()), &m.last))
	}
}

// sum adds up one counter over the latest reports.
func (f fleet) sum(counter string) (n int) {
	for _, m := range f {
		n += m.last.Counts[counter]
	}
	return n
}

// starts returns the sorted start delays of a slot's handlers, in milliseconds.
func (f fleet) starts(t *testing.T, slot time.Time) (all []int32) {
	f.requestReports(t, slot.UnixMilli())
	for _, m := range f {
		all = append(all, m.last.Starts...)
	}
	slices.Sort(all)
	return all
}

// end stops the instances gracefully.
func (f fleet) end() {
	for _, m := range f {
		m.Stdin.Close()
	}
	for _, m := range f {
		m.AwaitSuccess()
	}
}

// waitFor refreshes the reports until the condition holds, or fails the test on timeout.
func (f fleet) waitFor(t *testing.T, what string, within time.Duration, holds func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	for {
		f.refreshReports(t)
		if holds() {
			return
		}

		select {
		case <-ctx.Done():
			for i, m := range f {
				c := m.last.Counts
				t.Logf("instance %d: %+v", i+1, c)
			}
			t.Fatalf("timed out after %v waiting for %s", within, what)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// usage holds the CPU time and the counters of all processes.
type usage struct {
	instances, server time.Duration // instances includes their plugins
	counts            map[string]int
}

// readUsage returns the totals so far.
func (f fleet) readUsage(t *testing.T, s server) usage {
	t.Helper()
	f.refreshReports(t)

	u := usage{counts: map[string]int{}}
	for _, m := range f {
		for _, pid := range []int{m.Cmd.Process.Pid, m.last.PluginPID} {
			cpu, err := rig.ProcessCPU(pid)
			check(t, err)
			u.instances += cpu
		}
		for counter, n := range m.last.Counts {
			u.counts[counter] += n
		}
	}

	if s.container != nil {
		var err error
		u.server, err = rig.ContainerCPU(t.Context(), s.container)
		check(t, err)
	}
	return u
}

// usageSince returns the difference from an earlier reading.
func (f fleet) usageSince(t *testing.T, s server, before usage) usage {
	t.Helper()
	u := f.readUsage(t, s)
	u.instances -= before.instances
	u.server -= before.server
	for counter, n := range before.counts {
		u.counts[counter] -= n
	}
	return u
}

func (u usage) perRun() string {
	runs := int64(u.counts["recorded"])
	return fmt.Sprintf("CPU time per run: instances %d µs, server %d µs", u.instances.Microseconds()/runs, u.server.Microseconds()/runs)
}
