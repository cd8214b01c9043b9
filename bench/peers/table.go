package main

import (
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"time"
)

// table prints a Markdown table.
func table(out io.Writer, head string, rows [][]string) {
	columns := strings.Split(head, "|")
	fmt.Fprintf(out, "| %s |\n|%s\n", strings.Join(columns, " | "), strings.Repeat("---|", len(columns)))
	for _, r := range rows {
		fmt.Fprintf(out, "| %s |\n", strings.Join(r, " | "))
	}
	fmt.Fprintln(out)
}

const runsHead = "scheduler|store|once|several times|never|busiest instance|start: median|p99|longest|store, per run: commands|round trips|CPU|instances: CPU per run|memory of one"

// row formats r as a table row. Slot counts are totals over all rounds, the longest delay is a
// maximum, and the other values are means.
func (r result) row() []string {
	per := func(n int64) string { return fmt.Sprintf("%.2f", float64(n)/float64(max(r.runs, 1))) }
	cpu := func(d time.Duration) string { return fmt.Sprintf("%d µs", d.Microseconds()/int64(max(r.runs, 1))) }
	ms := func(d time.Duration) string { return fmt.Sprintf("%d ms", d.Milliseconds()) }
	rounds := time.Duration(max(r.rounds, 1))
	return []string{
		r.name, r.subject.store, fmt.Sprint(r.once), fmt.Sprint(r.more), fmt.Sprint(r.lost), fmt.Sprintf("%d %%", 100*r.busiest/max(r.runs, 1)), ms(r.median / rounds), ms(r.p99 / rounds), ms(r.longest),
		per(r.store.calls), per(r.store.trips), cpu(r.store.cpu), cpu(r.instances.cpu), fmt.Sprintf("%d MB", r.instances.memory/int64(rounds)>>20),
	}
}

const waitsHead = "scheduler|memory per job|per further job|goroutines|to add all"

// row formats w as a table row. Memory per job includes fixed costs, such as connections. Memory
// per further job excludes them, by comparing with a measurement of twice as many jobs.
func (w waits) row(name string, twice waits) []string {
	return []string{name, fmt.Sprintf("%.0f B", w.Bytes), fmt.Sprintf("%.0f B", 2*twice.Bytes-w.Bytes), fmt.Sprint(w.Goroutines), fmt.Sprintf("%.2f s", w.Add)}
}

// machine describes the date and the machine of the measurement.
func machine() string {
	return fmt.Sprintf("%s, %d CPUs, %s", time.Now().UTC().Format("2 January 2006 15:04 MST"), runtime.NumCPU(), runtime.Version())
}

// loadAverage returns the one-minute load average, which shows whether the machine was idle.
func loadAverage() string {
	text, err := os.ReadFile("/proc/loadavg")
	if err != nil {
		return "unknown"
	}
	minute, _, _ := strings.Cut(string(text), " ")
	return minute
}
