//go:build linux || darwin

package shell

import (
	"log/slog"
	"sync"
	"syscall"
	"testing"
	"time"
)

// BenchmarkSimultaneousCommands reports the CPU time of this process for 100 and for 1,000 commands
// that run at the same time. A ratio of 10 is linear. Run it with -benchtime 1x.
func BenchmarkSimultaneousCommands(b *testing.B) {
	r, err := New(slog.New(slog.DiscardHandler))
	if err != nil {
		b.Fatal(err)
	}
	defer r.Close()
	cost := func(commands int) time.Duration {
		before := cpuTime(b)
		var runs sync.WaitGroup
		for range commands {
			runs.Go(func() {
				if err := r.Run(b.Context(), Command{Script: "exec sleep 10"}); err != nil {
					b.Error(err)
				}
			})
		}
		runs.Wait()
		return cpuTime(b) - before
	}
	var few, many time.Duration
	for b.Loop() {
		few, many = few+cost(100), many+cost(1000)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(few.Seconds()/float64(b.N), "CPU-s/100")
	b.ReportMetric(many.Seconds()/float64(b.N), "CPU-s/1000")
	b.ReportMetric(many.Seconds()/few.Seconds(), "ratio")
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
