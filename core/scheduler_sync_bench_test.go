package core

import (
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/internal/machine"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// BenchmarkSyncUnchanged measures a Sync of 100,000 unchanged jobs until the machine has applied it.
// Every iteration passes freshly parsed schedules, as a service that reads them from a table does.
func BenchmarkSyncUnchanged(b *testing.B) {
	s, err := New(model.New(model.Options{ClaimOnly: &model.ClaimOnly{}}), Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		b.Fatal(err)
	}
	go func() { _ = s.Run(b.Context()) }()

	jobs := make([]Job, manyJobs)
	parseAll := func() {
		for i := range jobs {
			schedule, err := ParseSchedule(fmt.Sprintf("%d %d 1 6 * Europe/Berlin", i%60, i%24), nil)
			if err != nil {
				b.Fatal(err)
			}
			jobs[i] = Job{Name: fmt.Sprintf("tenant/%06d", i), Schedule: schedule, Handler: nop}
		}
	}
	syncAll := func() (cpu time.Duration) {
		before := proc.CPUTime()
		if err := s.Sync("tenant/", jobs); err != nil {
			b.Fatal(err)
		}
		s.withMachine(func(*machine.Machine, machine.Instant) {}) // waits until the machine has applied the Sync
		return proc.CPUTime() - before
	}

	parseAll()
	syncAll()

	var cpu time.Duration
	for b.Loop() {
		b.StopTimer()
		parseAll()
		b.StartTimer()
		cpu += syncAll()
	}
	b.ReportMetric(cpu.Seconds()*1000/float64(b.N), "cpu-ms/op")
}
