package load

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

// member is an instance that runs as a child process.
type member struct {
	cmd   *exec.Cmd
	in    io.WriteCloser
	lines *bufio.Reader
	last  hostReport
}

// fleet holds the instances of a service.
type fleet []*member

// launch starts one instance per configuration. If watchDir is not empty, the processes write their
// resource samples and profiles there.
func launch(t *testing.T, watchDir string, cfgs ...hostConfig) fleet {
	t.Helper()
	var f fleet
	for i, cfg := range cfgs {
		cfg.Name = fmt.Sprintf("instance %d", i+1)
		cfg.Timing.Overlap, cfg.HeldTiming.Overlap = core.OverlapSkip, core.OverlapSkip // set the default explicitly, because the zero value cannot be encoded
		cmd := exec.Command(os.Args[0])
		cmd.Env = append(os.Environ(), envHost+"=1")
		if watchDir != "" {
			cmd.Env = append(cmd.Env, envWatch+"="+watchDir)
			cfg.Plugin.Env = append(cfg.Plugin.Env, envWatch+"="+watchDir)
		}
		cmd.Stderr = os.Stderr
		in, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		out, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		m := &member{cmd: cmd, in: in, lines: bufio.NewReaderSize(out, 1<<20)}
		f = append(f, m)
		t.Cleanup(func() {
			cmd.Process.Kill() // in case the test did not stop it
			cmd.Wait()
		})
		if err := json.NewEncoder(in).Encode(cfg); err != nil {
			t.Fatal(err)
		}
	}
	return f
}

// hangTimeout is how long an instance may take to respond or to exit. After that, all instances are
// killed, which fails the waiting call.
const hangTimeout = 2 * time.Minute

func (f fleet) killOnHang() (stop func() bool) {
	return time.AfterFunc(hangTimeout, func() {
		for _, m := range f {
			m.cmd.Process.Kill() // an error means that it has ended
		}
	}).Stop
}

// refreshReports fetches a new report from every instance.
func (f fleet) refreshReports(t *testing.T) {
	t.Helper()
	defer f.killOnHang()()
	var wg sync.WaitGroup
	errs := make([]error, len(f))
	for i, m := range f {
		wg.Go(func() {
			if _, errs[i] = io.WriteString(m.in, "report\n"); errs[i] != nil {
				return
			}
			line, err := m.lines.ReadBytes('\n')
			if err != nil {
				errs[i] = err
				return
			}
			var r hostReport
			errs[i] = json.Unmarshal(line, &r)
			m.last = r
		})
	}
	wg.Wait()
	for i, err := range errs {
		if err != nil {
			t.Fatalf("instance %d: %v", i+1, err)
		}
	}
}

// sum adds up one counter over the latest reports.
func (f fleet) sum(figure func(*counts) int) (n int) {
	for _, m := range f {
		n += figure(&m.last.Counts)
	}
	return n
}

// slowest returns the maximum of one latency over the latest reports.
func (f fleet) slowest(figure func(*counts) time.Duration) (d time.Duration) {
	for _, m := range f {
		d = max(d, figure(&m.last.Counts))
	}
	return d
}

// starts returns the sorted start delays of a slot's handlers, in milliseconds.
func (f fleet) starts(slot int64) (all []int32) {
	for _, m := range f {
		all = append(all, m.last.Starts[slot]...)
	}
	slices.Sort(all)
	return all
}

// cpu returns the total CPU time of the hosts and of the plugins. Call refreshReports first.
func (f fleet) cpu(t *testing.T) (hosts, plugins time.Duration) {
	t.Helper()
	for _, m := range f {
		hosts += processCPU(t, m.cmd.Process.Pid)
		plugins += processCPU(t, m.last.PluginPID)
	}
	return hosts, plugins
}

// end stops the instances gracefully.
func (f fleet) end(t *testing.T) {
	t.Helper()
	defer f.killOnHang()()
	for _, m := range f {
		m.in.Close()
	}
	for i, m := range f {
		if err := m.cmd.Wait(); err != nil {
			t.Errorf("instance %d: %v", i+1, err)
		}
	}
}

// cpuStep is the resolution of CPU times in /proc.
const cpuStep = 10 * time.Millisecond

// processCPU returns the CPU time of a process, rounded down to cpuStep.
func processCPU(t *testing.T, pid int) time.Duration {
	t.Helper()
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if os.IsNotExist(err) {
		if _, err := os.Stat("/proc/self/stat"); err != nil {
			t.Skip("needs /proc to read the CPU time of other processes")
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	fields := strings.Fields(string(b[bytes.LastIndexByte(b, ')')+1:])) // the name before it may hold anything
	var ticks int64
	for _, f := range fields[11:13] { // utime and stime; see proc(5)
		n, err := strconv.ParseInt(f, 10, 64)
		if err != nil {
			t.Fatal(err)
		}
		ticks += n
	}
	return time.Duration(ticks) * cpuStep
}

// profile starts CPU profiling in all processes that watch dir. The profiles are written to dir
// when stop is called.
func profile(t *testing.T, dir string) (stop func()) {
	t.Helper()
	marker := filepath.Join(dir, profileMarker)
	if err := os.WriteFile(marker, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return func() {
		os.Remove(marker)
		time.Sleep(5 * watchEvery / 2) // give the processes time to notice and to write their profiles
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
