package bench

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/bench/slowinstance/workload"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

var (
	slowCells    = flag.String("slow.cells", "", "cells that TestSlowStore runs concurrently instead of the limits, such as postgres/10x200/sync=2s")
	slowRounds   = flag.Int("slow.rounds", 1, "how often TestSlowStore repeats each cell")
	slowPrograms = flag.String("slow.programs", "", "builds of ./slowinstance that TestSlowStore compares; A+B is a fleet of both")
	slowLogs     = flag.String("slow.logs", "", "a directory for the logs of TestSlowStore's instances")
)

// The timeline of a trial, relative to the time at which all jobs are due.
const (
	faultStart    = -5 * time.Second
	faultEnd      = faultStart + 2*time.Minute
	incidentStart = 3 * time.Second // most handlers are running
	countedSlots  = 3               // that are counted: two during the fault, and one just after it
	trialEnd      = 3 * time.Minute // leaves time for a takeover of the last slot
)

// TestSlowStore makes a server slow for two minutes, from just before all jobs are due, and counts
// the runs that are lost or repeated. It logs one line for each trial, which begins with "result".
//
// At each of [slowLimits], no run may be missed or repeated. One step beyond, and in a cell of the flag
// -slow.cells, no hourly or nightly run may be lost. River's results are only logged.
func TestSlowStore(t *testing.T) {
	sessions := limitSessions()
	if *slowCells != "" {
		sessions = [][]slowCell{parseSlowCells(t, *slowCells)}
	}

	fleets := strings.Fields(*slowPrograms)
	if len(fleets) == 0 {
		fleets = []string{proc.Program{Package: "./slowinstance"}.Build(t, "current")}
	}

	for _, cells := range slices.Repeat(sessions, *slowRounds) {
		var trials []slowTrial
		for _, cell := range cells {
			for i, fleet := range fleets {
				if i == 0 || cell.column != workload.River { // River is the same in every build
					trials = append(trials, slowTrial{slowCell: cell, programs: strings.Split(fleet, "+")})
				}
			}
		}
		runSession(t, trials)
	}
}

func parseSlowCells(t *testing.T, list string) (cells []slowCell) {
	for text := range strings.FieldsSeq(list) {
		cell, err := parseSlowCell(text)
		if err != nil {
			t.Fatalf("-slow.cells: %s: %v", text, err)
		}
		cells = append(cells, cell)
	}
	return cells
}

// runSession runs the trials concurrently, because they mostly wait. It first prepares all servers, and then
// starts all fleets, so that neither disturbs a fault. The trials' slots are spread evenly over the minute.
func runSession(t *testing.T, trials []slowTrial) {
	const startupPerInstance = 400 * time.Millisecond
	startup := 10 * time.Second
	for _, trial := range trials {
		startup += time.Duration(trial.instances) * startupPerInstance
	}

	var preparing, running sync.WaitGroup
	preparing.Add(len(trials))
	firstDue := sync.OnceValue(func() time.Time {
		preparing.Wait()
		return time.Now().Add(startup + time.Minute) // one slot precedes the fault
	})

	cpus := make(chan struct{}, runtime.NumCPU())
	withCPU := func(work func()) {
		cpus <- struct{}{}
		defer func() { <-cpus }()
		work()
	}

	for i, trial := range trials {
		markPrepared := sync.OnceFunc(preparing.Done)
		running.Go(func() {
			defer markPrepared()
			t.Run(trial.name(), func(t *testing.T) {
				var server *slowServer
				withCPU(func() { server = startSlowServer(t, trial.slowCell) })
				markPrepared()

				offset := time.Minute * time.Duration(i) / time.Duration(len(trials))
				due := firstDue().Add(offset).Truncate(time.Second)
				var fleet []*proc.Process
				withCPU(func() { fleet = trial.startFleet(t, server, due) })
				trial.run(t, server, fleet, due)
			})
		})
	}
	running.Wait()
}

// slowTrial is one cell in one round.
type slowTrial struct {
	slowCell
	programs []string // which the instances take in turn
}

func (tr slowTrial) name() string {
	var programs []string
	for _, path := range tr.programs {
		programs = append(programs, filepath.Base(path))
	}
	return tr.String() + "/" + strings.Join(programs, "+")
}

// startFleet starts the instances of jobs that are all due at the given time.
func (tr slowTrial) startFleet(t *testing.T, server *slowServer, due time.Time) (fleet []*proc.Process) {
	cfg, err := json.Marshal(workload.Config{
		Backend:    server.backend,
		URL:        server.url,
		Jobs:       tr.jobs,
		Due:        due,
		Lease:      tr.lease,
		IsBorrowed: tr.borrowed,
		IsCluster:  tr.column == "cluster",
	})
	check(t, err)

	// The first instance starts alone, in case it has to set up the store. The others start in groups, because
	// they would otherwise leave the server too little CPU time for their logins.
	const groupSize = 5
	ready := 0
	for i := range tr.instances {
		fleet = append(fleet, proc.Start(t, exec.Command(tr.programs[i%len(tr.programs)], string(cfg))))
		if i%groupSize == 0 || i == tr.instances-1 {
			for ; ready <= i; ready++ {
				fleet[ready].Expect("ready")
			}
		}
	}

	if time.Until(due) < time.Minute {
		t.Fatal("the instances were not ready for the slot before the fault; use an idle machine")
	}
	return fleet
}

func (tr slowTrial) run(t *testing.T, server *slowServer, fleet []*proc.Process, due time.Time) {
	defer saveLogs(t, fleet)

	sleepUntil := func(offset time.Duration) { time.Sleep(time.Until(due.Add(offset))) }
	sleepUntil(faultStart - 2*time.Second)
	cpuBefore, err := rig.ContainerCPU(t.Context(), server.container)
	check(t, err)
	server.meter.reset()

	sleepUntil(faultStart)
	server.setSlow(t, true)

	sleepUntil(incidentStart)
	var incidents sync.WaitGroup
	defer incidents.Wait()
	if tr.outage > 0 {
		incidents.Go(func() { server.network.interrupt(tr.outage) })
	}
	if tr.lock > 0 {
		incidents.Go(func() {
			if err := server.lockRow(t); err != nil {
				t.Errorf("locking a row: %v", err)
			}
		})
	}

	sleepUntil(faultEnd)
	server.setSlow(t, false)

	sleepUntil(trialEnd - time.Second)
	cpu, err := rig.ContainerCPU(t.Context(), server.container)
	check(t, err)

	c := countStarts(t, fleet, tr.jobs, due)
	t.Logf("result %s: minutely missed %d of %d, others lost %d of %d, repeated %d; delay median %.2f s, longest %.1f s; "+
		"busiest instance %.0f%%; log lines %d; server CPU %d ms, requests %d, connects %d",
		tr.name(), c.missed, c.minutely, c.lost, c.rare, c.repeated, c.median.Seconds(), c.longest.Seconds(),
		100*c.busiestShare, countLogLines(fleet), (cpu - cpuBefore).Milliseconds(), server.meter.requests.Load(), server.meter.connects.Load())

	if tr.column == workload.River {
		return
	}
	if c.lost > 0 {
		t.Errorf("%d hourly and nightly runs were lost, want none", c.lost)
	}
	if tr.isWithinLimit && c.missed > 0 {
		t.Errorf("%d minutely slots were missed, want none", c.missed)
	}
	if tr.isWithinLimit && c.repeated > 0 {
		t.Errorf("%d runs started twice, want none", c.repeated)
	}
}

// countLogLines returns the number of warnings and errors that the instances have logged.
func countLogLines(fleet []*proc.Process) (n int) {
	for _, instance := range fleet {
		n += strings.Count(instance.Stderr(), "\n")
	}
	return n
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
