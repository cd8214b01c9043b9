package bench

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/bench/slowinstance/workload"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

var (
	slowRounds   = flag.Int("slow.rounds", 2, "how often TestSlowStore repeats each cell")
	slowColumns  = flag.String("slow.columns", "postgres river mariadb redis", "the servers of TestSlowStore; pgbouncer is one more")
	slowPrograms = flag.String("slow.programs", "", "builds of ./slowinstance that TestSlowStore compares; A+B is a fleet of both")
	slowLogs     = flag.String("slow.logs", "", "a directory for the logs of TestSlowStore's instances")
)

// The timeline of a trial, relative to the time at which all jobs are due.
const (
	faultStart   = -5 * time.Second
	faultEnd     = faultStart + 2*time.Minute
	countedSlots = 3               // that are counted: two during the fault, and one just after it
	trialEnd     = 3 * time.Minute // leaves time for a takeover of the last slot
)

// slowRow is a fleet and its fault.
type slowRow struct {
	name            string
	instances, jobs int
	fault           fault

	// outOfReach lists the columns that may miss minutely slots. docs/reference/benchmarks.md has the causes.
	outOfReach []string
}

// slowSessions groups the rows that run concurrently. The largest fleet would disturb the others.
var slowSessions = [][]slowRow{
	{
		{name: "commits", instances: 10, jobs: 200, fault: fault{sync: 3 * time.Second}, outOfReach: []string{"mariadb", "redis"}},
		{name: "statements", instances: 3, jobs: 200, fault: fault{statement: 5 * time.Second}, outOfReach: []string{"mariadb", "redis"}},
		{name: "cpu", instances: 10, jobs: 200, fault: fault{cores: 0.02}, outOfReach: []string{"postgres", "mariadb"}},
		{name: "healthy", instances: 3, jobs: 50},
		{name: "healthy-large", instances: 3, jobs: 1000},
	},
	{
		{name: "cpu-large", instances: 30, jobs: 1000, fault: fault{cores: 0.05}, outOfReach: []string{"postgres", "mariadb"}},
	},
}

// TestSlowStore makes a server slow for two minutes, from just before all jobs are due, and counts
// the runs that are lost or repeated.
func TestSlowStore(t *testing.T) {
	fleets := strings.Fields(*slowPrograms)
	if len(fleets) == 0 {
		fleets = []string{proc.Program{Package: "./slowinstance"}.Build(t, "current")}
	}

	for _, rows := range slices.Repeat(slowSessions, *slowRounds) {
		var trials []slowTrial
		for _, row := range rows {
			for _, column := range strings.Fields(*slowColumns) {
				for _, fleet := range fleets {
					trials = append(trials, slowTrial{slowRow: row, column: column, programs: strings.Split(fleet, "+")})
				}
			}
		}
		runTrials(t, trials)
	}
}

// runTrials starts the trials in turn, and then runs them concurrently, because they mostly wait.
func runTrials(t *testing.T, trials []slowTrial) {
	var running sync.WaitGroup
	for _, trial := range trials {
		started := make(chan struct{})
		markStarted := sync.OnceFunc(func() { close(started) })
		running.Go(func() {
			defer markStarted()
			t.Run(trial.name(), func(t *testing.T) { trial.run(t, markStarted) })
		})
		<-started
	}
	running.Wait()
}

var startedTrials atomic.Int64

// nextDue returns a time for a trial's jobs. It leaves time to start and for one slot before the
// fault. Its second of the minute is far from those of the previous trials, so that they take turns.
func nextDue(startup time.Duration) time.Time {
	const goldenSection = 37 * time.Second // of a minute
	second := time.Duration(startedTrials.Add(1)) * goldenSection % time.Minute

	earliest := time.Now().Add(startup + time.Minute)
	return earliest.Add(-second).Truncate(time.Minute).Add(time.Minute + second)
}

// slowTrial is one cell in one round.
type slowTrial struct {
	slowRow
	column   string
	programs []string // which the instances take in turn
}

func (tr slowTrial) name() string {
	var programs []string
	for _, path := range tr.programs {
		programs = append(programs, filepath.Base(path))
	}
	return tr.slowRow.name + "/" + tr.column + "/" + strings.Join(programs, "+")
}

func (tr slowTrial) run(t *testing.T, markStarted func()) {
	server, fleet, due := tr.start(t)
	markStarted()
	defer saveLogs(t, fleet)

	sleepUntil := func(offset time.Duration) { time.Sleep(time.Until(due.Add(offset))) }
	sleepUntil(faultStart - 2*time.Second)
	cpuBefore, err := rig.ContainerCPU(t.Context(), server.container)
	check(t, err)
	server.meter.reset()

	sleepUntil(faultStart)
	server.setSlow(t, true)
	sleepUntil(faultEnd)
	server.setSlow(t, false)

	sleepUntil(trialEnd - time.Second)
	cpu, err := rig.ContainerCPU(t.Context(), server.container)
	check(t, err)

	c := countStarts(t, fleet, tr.jobs, due)
	t.Logf("%s: minutely missed %d of %d, others lost %d of %d, repeated %d; delay median %.2f s, longest %.1f s; "+
		"busiest instance %.0f%%; server CPU %d ms, requests %d, connects %d",
		tr.name(), c.missed, c.minutely, c.lost, c.rare, c.repeated, c.median.Seconds(), c.longest.Seconds(),
		100*c.busiestShare, (cpu - cpuBefore).Milliseconds(), server.meter.requests.Load(), server.meter.connects.Load())

	if tr.column == workload.River {
		return
	}
	if c.missed > 0 && !slices.Contains(tr.outOfReach, tr.column) {
		t.Errorf("%d minutely slots were missed, want none", c.missed)
	}
	if c.lost > 0 {
		t.Errorf("%d hourly and nightly runs were lost, want none", c.lost)
	}
	if c.repeated > 0 {
		t.Errorf("%d runs started twice, want none", c.repeated)
	}
}

// start starts the server and the instances, and returns when all jobs are due.
func (tr slowTrial) start(t *testing.T) (server *slowServer, fleet []*proc.Process, due time.Time) {
	server = startSlowServer(t, tr.column, tr.fault)
	due = nextDue(5*time.Second + time.Duration(tr.instances)*time.Second)
	cfg, err := json.Marshal(workload.Config{Backend: server.backend, URL: server.url, Jobs: tr.jobs, Due: due})
	check(t, err)

	for i := range tr.instances {
		instance := proc.Start(t, exec.Command(tr.programs[i%len(tr.programs)], string(cfg)))
		instance.Expect("ready")
		fleet = append(fleet, instance)
	}

	if time.Until(due) < time.Minute {
		t.Fatal("the instances were not ready for the slot before the fault; use an idle machine")
	}
	return server, fleet, due
}

// saveLogs writes the instances' logs into the directory of the flag -slow.logs.
func saveLogs(t *testing.T, fleet []*proc.Process) {
	if *slowLogs == "" {
		return
	}
	for i, instance := range fleet {
		name := fmt.Sprintf("%s-%d.log", strings.ReplaceAll(t.Name(), "/", "-"), i)
		check(t, os.WriteFile(filepath.Join(*slowLogs, name), []byte(instance.Stderr()+instance.Stdout()), 0o600))
	}
}

// startCounts summarizes the slots of a trial.
type startCounts struct {
	minutely, missed int // slots of minutely jobs, and those that did not start
	rare, lost       int // the same for hourly and nightly jobs
	repeated         int // slots that started more than once

	median, longest time.Duration // from a slot to its first start
	busiestShare    float64       // the largest share of a slot's runs on one instance, averaged over the slots
}

func countStarts(t *testing.T, fleet []*proc.Process, jobs int, due time.Time) (c startCounts) {
	type run struct{ job, slot int }
	delays := map[run][]time.Duration{}
	var started, busiest [countedSlots]int
	for _, instance := range fleet {
		var own [countedSlots]int
		for _, line := range instance.Unread() {
			var s workload.Start
			check(t, json.Unmarshal([]byte(line), &s))

			slot := int(s.Slot.Sub(due).Round(time.Minute) / time.Minute)
			if slot < 0 || slot >= countedSlots {
				continue
			}
			r := run{job: s.Job, slot: slot}
			delays[r] = append(delays[r], s.At.Sub(s.Slot))
			own[slot]++
			started[slot]++
			busiest[slot] = max(busiest[slot], own[slot])
		}
	}

	for job := range jobs {
		if workload.IsMinutely(job) {
			c.minutely += countedSlots
		} else {
			c.rare++
		}
	}

	c.missed = c.minutely
	c.lost = c.rare
	var firstDelays []time.Duration
	for r, all := range delays {
		if workload.IsMinutely(r.job) {
			c.missed--
		} else {
			c.lost--
		}
		if len(all) > 1 {
			c.repeated++
		}
		firstDelays = append(firstDelays, slices.Min(all))
	}
	if len(firstDelays) == 0 {
		return c
	}

	slices.Sort(firstDelays)
	c.median = firstDelays[len(firstDelays)/2]
	c.longest = slices.Max(firstDelays)
	for slot := range countedSlots {
		c.busiestShare += float64(busiest[slot]) / float64(max(started[slot], 1)) / countedSlots
	}
	return c
}
