//go:build linux || darwin

package shell

import (
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// BenchmarkSimultaneousCommands reports the CPU time of this process for starting and for ending 100
// and 1,000 commands that run at the same time. A ratio of 10 is linear. Run it with -benchtime 3x.
func BenchmarkSimultaneousCommands(b *testing.B) {
	var few, many phaseCosts
	for b.Loop() {
		few.measure(b, 100)
		many.measure(b, 1000)
	}

	b.ReportMetric(0, "ns/op")
	report := func(phase string, few, many time.Duration) {
		b.ReportMetric(few.Seconds()*1000/float64(b.N), phase+"-100-ms")
		b.ReportMetric(many.Seconds()*1000/float64(b.N), phase+"-1000-ms")
		b.ReportMetric(many.Seconds()/few.Seconds(), phase+"-ratio")
	}
	report("start", few.start, many.start)
	report("end", few.end, many.end)
}

// phaseCosts sums the CPU time of this process.
type phaseCosts struct{ start, end time.Duration }

// measure starts commands that block on a FIFO, and then ends them by closing the FIFO.
func (p *phaseCosts) measure(b *testing.B, commands int) {
	output := make(lineSignal, commands)
	r, err := New(slog.New(slog.NewTextHandler(output, nil)))
	if err != nil {
		b.Fatal(err)
	}
	defer r.Close()

	path := filepath.Join(b.TempDir(), "fifo")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		b.Fatal(err)
	}
	fifo, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		b.Fatal(err)
	}

	before := proc.CPUTime()
	var runs sync.WaitGroup
	for range commands {
		runs.Go(func() {
			if err := r.Run(b.Context(), Command{Script: `exec <"$FIFO"; echo; read -r line; :`, Env: []string{"FIFO=" + path}}); err != nil {
				b.Error(err)
				output.Write(nil) // in place of the command's line, so that the wait below ends
			}
		})
	}
	for range commands {
		<-output
	}
	started := proc.CPUTime()
	p.start += started - before

	fifo.Close()
	runs.Wait()
	p.end += proc.CPUTime() - started
}

// lineSignal receives a value for each log line.
type lineSignal chan struct{}

func (s lineSignal) Write(line []byte) (int, error) {
	s <- struct{}{}
	return len(line), nil
}
