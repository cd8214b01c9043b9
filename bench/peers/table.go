package main

import (
	"fmt"
	"io"
	"math"
	"os"
	"runtime"
	"strings"
	"time"
)

// The tables with runsHead, lightHead, slowdownHead and idleHead have the figures of
// docs/reference/benchmarks.md. The others help to explain a result.
const (
	runsHead        = "Scheduler|Store|Instances|Duplicated|Missed|Start delay, median|Start delay, p99|Store CPU per run|Instance CPU per run"
	runsDetailsHead = "Scheduler|Store|Instances|Jobs|Slots|Ran once|Busiest instance's share of a slot|" +
		"Start delay, maximum|Commands per run|Round trips per run"
	lightHead = "Scheduler|Store|Load|Duplicated|Missed|Store CPU per minute|Above the idle server|Ratio to River|" +
		"Start delay, median|Start delay, p99|Busiest instance's share of a slot|Statements per minute"
	lightDetailsHead = "Row|Runs|Retries|Start delay, maximum|CPU per minute subtracted for the measurement"
	statementsHead   = "Calls|Execution time|Rows|Statement"
	upkeepHead       = "Row|Runs kept|Runs added|Runs deleted|Vacuums|Analyses"
	idleHead         = "Scheduler|Bytes per job, including connections|Bytes per additional job"
	idleDetailsHead  = "Scheduler|Goroutines|Time to add all, without background work"

	slowdownHead        = "Scheduler|Store|Cores|Cores in the slowdown|Started before|Complete again after|Started in the last slots|Duplicated"
	slowdownDetailsHead = "Row|Start delay afterwards, p99|Percent started of each slot: before|During|Afterwards"
)

var storeNames = map[string]string{"redis": "Redis", "postgres": "PostgreSQL", "mariadb": "MariaDB", "nats": "NATS", "sqlite": "SQLite"}

// report holds the rows of the tables.
type report struct {
	runs, runsDetails, light, lightDetails, upkeep, slowdown, slowdownDetails, idle, idleDetails [][]string
}

// addRuns adds the rows for r. Slot counts are totals over all rounds, the longest delay is a
// maximum, and the other values are means.
func (tables *report) addRuns(r result) {
	runs := max(r.runs, 1)
	rounds := time.Duration(max(r.rounds, 1))
	perRun := func(n int64) string { return fmt.Sprintf("%.2f", float64(n)/float64(runs)) }
	cpu := func(d time.Duration) string { return formatInt(d.Microseconds()/int64(runs)) + " µs" }

	w := r.workload
	name := r.title()
	store := storeNames[r.subject.store]
	instances := formatInt(r.instances)
	tables.runs = append(tables.runs, []string{
		name, store, instances, formatInt(r.more), formatInt(r.lost), ms(r.median / rounds), ms(r.p99 / rounds),
		cpu(r.store.cpu), cpu(r.instanceCPU),
	})
	tables.runsDetails = append(tables.runsDetails, []string{
		name, store, instances, formatInt(w.jobs), formatInt(w.slots), formatInt(r.once),
		fmt.Sprintf("%d%%", 100*r.busiest/runs), ms(r.longest), perRun(r.store.calls), perRun(r.store.trips),
	})
}

// addUpkeep adds the row for the history of r.
func (tables *report) addUpkeep(r result) {
	u := r.store.upkeep
	tables.upkeep = append(tables.upkeep, []string{
		r.id(), formatInt(u.rows / int64(r.rounds)), formatInt(r.runs),
		formatInt(u.deleted), formatInt(u.vacuums), formatInt(u.analyses),
	})
}

// minutes returns for how many minutes a light load was measured.
func (r result) minutes() time.Duration { return time.Duration(r.rounds * r.workload.slots) }

// aboveIdle returns the store's CPU time per minute, minus that of the server without a scheduler. It
// reports false if that server is not among the results.
func (r result) aboveIdle(results []result) (cpu time.Duration, ok bool) {
	cpu = r.store.cpu / r.minutes()
	for _, idle := range results {
		if idle.name == noScheduler && idle.subject.store == r.subject.store {
			return cpu - idle.store.cpu/idle.minutes(), true
		}
	}
	return cpu, r.subject.store == "sqlite" // which has no server
}

// addLight adds the rows for r, which is a light load, and compares it with the other results.
func (tables *report) addLight(r result, results []result) {
	const unknown = "–"
	above, ratio := unknown, unknown
	if cpu, ok := r.aboveIdle(results); ok && r.name != noScheduler {
		above = ms(cpu)
		for _, river := range results {
			hasSameLoad := river.subject.store == r.subject.store && river.light.text == r.light.text
			if river.name != "River" || !hasSameLoad {
				continue
			}
			if rivers, _ := river.aboveIdle(results); rivers > 0 {
				ratio = fmt.Sprintf("%.2f", float64(cpu)/float64(rivers))
			}
		}
	}

	median, p99, share := unknown, unknown, unknown
	if r.runs > 0 {
		median = ms(r.median / time.Duration(r.rounds))
		p99 = ms(r.p99 / time.Duration(r.rounds))
		share = fmt.Sprintf("%d%%", 100*r.busiest/r.runs)
	}

	statements := unknown
	if r.store.calls > 0 {
		statements = formatInt(r.store.calls / int64(r.minutes()))
	}

	tables.light = append(tables.light, []string{
		r.title(), storeNames[r.subject.store], r.light.text, formatInt(r.more), formatInt(r.lost),
		ms(r.store.cpu / r.minutes()), above, ratio, median, p99, share, statements,
	})
	tables.lightDetails = append(tables.lightDetails, []string{
		r.id(), formatInt(r.runs), formatInt(r.retries), ms(r.longest), ms(r.readingCost / r.minutes()),
	})
}

// addSlowdown adds the rows of each round of r, because a mean would hide a round that never recovered.
func (tables *report) addSlowdown(r result) {
	w := r.workload
	// Shares are rounded down, so that 100% means every run.
	share := func(slots []int) string {
		total := 0
		for _, started := range slots {
			total += started
		}
		permille := 1000 * total / (len(slots) * w.jobs)
		return fmt.Sprintf("%v%%", float64(permille)/10)
	}
	shares := func(slots []int) string {
		var percents []string
		for _, started := range slots {
			percents = append(percents, formatInt(100*started/w.jobs))
		}
		return strings.Join(percents, " ")
	}

	for _, round := range r.recoveries {
		complete := "never"
		if delay, ok := round.completeAfter(w.jobs); ok {
			complete = fmt.Sprintf("%.0f s", delay.Seconds())
		}

		last := round.after[len(round.after)-lastSlots:]
		tables.slowdown = append(tables.slowdown, []string{
			r.title(), storeNames[r.subject.store], fmt.Sprint(w.cores), fmt.Sprint(w.slowCores),
			share(round.before), complete, share(last), formatInt(round.duplicated),
		})
		tables.slowdownDetails = append(tables.slowdownDetails, []string{
			r.id(), ms(round.p99), shares(round.before), shares(round.during), shares(round.after),
		})
	}
}

// addIdle adds the rows for cost. The bytes per additional job exclude fixed costs, such as
// connections, by comparing cost with a measurement of twice as many jobs.
func (tables *report) addIdle(name string, cost, twice waits) {
	bytes := func(n float64) string { return formatInt(int(math.Round(n))) }
	tables.idle = append(tables.idle, []string{name, bytes(cost.Bytes), bytes(2*twice.Bytes - cost.Bytes)})
	tables.idleDetails = append(tables.idleDetails, []string{name, formatInt(cost.Goroutines), fmt.Sprintf("%.2f s", cost.Add)})
}

// print prints the tables that have rows.
func (tables *report) print(out io.Writer, rounds, idleJobs int) {
	printTable(out, fmt.Sprintf("Peers (jobs due together every %v; rounds: %d)", period, rounds), runsHead, tables.runs)
	printTable(out, "Details", runsDetailsHead, tables.runsDetails)
	printTable(out, fmt.Sprintf("Light loads (rounds: %d)", rounds), lightHead, tables.light)
	printTable(out, "Details", lightDetailsHead, tables.lightDetails)
	printTable(out, "Histories on PostgreSQL", upkeepHead, tables.upkeep)
	printTable(out, fmt.Sprintf("Recovery of %d instances from a slowdown of %v", manyInstances, slowdownLength), slowdownHead, tables.slowdown)
	printTable(out, "Details", slowdownDetailsHead, tables.slowdownDetails)
	printTable(out, fmt.Sprintf("Memory per job (%s idle jobs in one process)", formatInt(idleJobs)), idleHead, tables.idle)
	printTable(out, "Details", idleDetailsHead, tables.idleDetails)
}

// printTable prints a Markdown table, unless rows is empty.
func printTable(out io.Writer, title, head string, rows [][]string) {
	if len(rows) == 0 {
		return
	}

	columns := strings.Split(head, "|")
	fmt.Fprintf(out, "%s:\n\n| %s |\n|%s\n", title, strings.Join(columns, " | "), strings.Repeat("---|", len(columns)))
	for _, r := range rows {
		fmt.Fprintf(out, "| %s |\n", strings.Join(r, " | "))
	}
	fmt.Fprintln(out)
}

// ms formats d in milliseconds.
func ms(d time.Duration) string { return formatInt(d.Milliseconds()) + " ms" }

// formatInt formats n with commas between groups of three digits.
func formatInt[N int | int64](n N) string {
	if -1000 < n && n < 1000 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%s,%03d", formatInt(n/1000), max(n, -n)%1000)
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
