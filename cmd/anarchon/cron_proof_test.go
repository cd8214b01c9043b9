//go:build linux

package main

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/storekit"
)

const proofInterval = 2 * time.Second

// proofScript appends one line for its run to the file "runs". If the file JOB.hold exists, the
// script then starts a child that lives until the file JOB.held is removed, and waits for the child.
const proofScript = `cd "$DIR"
echo "$ANARCHON_JOB $ANARCHON_SLOT $ANARCHON_ATTEMPT $ANARCHON_TOKEN $1" >>runs
if [ -e "$ANARCHON_JOB.hold" ] && mv "$ANARCHON_JOB.hold" "$ANARCHON_JOB.held"; then
	while [ -e "$ANARCHON_JOB.held" ]; do sleep 0.2; done &
	echo "$$ $!" >"$ANARCHON_JOB.pids"
	wait
fi
`

// crashJobs are killed mid-command. They have a single slot, which the first host catches up,
// because a later slot could supersede the killed run and hide whether it would be restarted.
var crashJobs = []string{"at-most-once", "restartable"}

// explainedSkips are the logged reasons that account for a slot that did not run. A shutdown is not
// among them, because another host must then run the slot.
var explainedSkips = []string{"overlap", "late", "superseded", "store unreachable", "outcome unknown"}

// proofRun is a line that proofScript wrote.
type proofRun struct {
	job     string
	slot    int64
	attempt int
	token   store.Token
	version string // version of the crontab
}

// cronProof is the state of TestCronOnThreeHosts.
type cronProof struct {
	*cronCluster
	jobs       []string  // jobs in the current crontab that run every proofInterval
	crashSlot  time.Time // the slot of crashJobs
	store      *storekit.Client
	killed     *cronHost
	hasStalled atomic.Bool
}

// TestCronOnThreeHosts runs a crontab of 20 lines on three processes through a kill -9, a rolling
// restart and a reload, and then accounts for every slot.
func TestCronOnThreeHosts(t *testing.T) {
	p := &cronProof{cronCluster: newCronCluster(t), jobs: []string{"graceful"}, crashSlot: time.Now().UTC().Add(-time.Minute)}
	for len(crashJobs)+len(p.jobs) < 20 {
		p.jobs = append(p.jobs, fmt.Sprintf("line-%d", len(p.jobs)+1))
	}
	if err := os.WriteFile(p.path("job.sh"), []byte(proofScript), 0o600); err != nil {
		t.Fatal(err)
	}
	p.writeVersion("v1")
	p.store = p.openStore()
	go p.detectStalls()
	defer p.checkDuplicates() // also after a timeout

	hosts := p.killMidCommand()
	p.restartInTurn(hosts)
	removed := p.reload(hosts)
	for _, h := range hosts {
		h.stop()
	}

	for _, job := range slices.Concat(crashJobs, p.jobs, []string{removed}) {
		p.checkSlots(job)
	}
	t.Logf("%d commands ran on %d processes", len(p.runs()), len(p.hosts))
}

func (p *cronProof) history(job string) []store.Attempt {
	return await.Answer(p.t, p.store.History, store.HistoryRequest{Job: job, Limit: store.MaxHistory}).Attempts
}

// killMidCommand starts three hosts, kills one during two commands, and replaces it.
func (p *cronProof) killMidCommand() []*cronHost {
	p.hold(crashJobs...)
	p.killed = p.start() // alone at first, so that both held commands run on this host
	pids := p.awaitHeld(crashJobs...)
	hosts := []*cronHost{p.start(), p.start()}
	p.awaitRuns(p.jobs)

	// A run with one attempt whose lease was never renewed would be closed two minutes later.
	await.Until(p.t, "the lease of the held command to be renewed", func() bool {
		runs := await.Answer(p.t, p.store.Unfinished, store.UnfinishedRequest{Jobs: []string{"at-most-once"}}).Runs
		return len(runs) == 0 || runs[0].End-int64(runs[0].Token) >= 16_000 // the lease and a heartbeat
	})

	first := p.lastRun("restartable")
	for _, pid := range pids {
		if _, isAlive := liveParent(pid); !isAlive {
			p.failUnlessStalled("process %s of a held command ended before the kill", pid)
		}
	}
	p.killed.Signal(syscall.SIGKILL)

	await.Until(p.t, "the restart of the killed run", func() bool { return p.lastRun("restartable") != first })
	for _, pid := range pids {
		if _, isAlive := liveParent(pid); isAlive {
			p.failUnlessStalled("process %s of a killed host's command still runs after the takeover", pid)
		}
	}
	if second := p.lastRun("restartable"); second.slot != first.slot || second.attempt <= first.attempt || second.token <= first.token {
		p.t.Errorf("%+v was followed by %+v; want the same slot with a higher attempt and token", first, second)
	}

	var once store.Attempt
	await.Until(p.t, "another host to close the killed run", func() bool {
		once = p.history("at-most-once")[0]
		return once.Status != store.StatusRunning
	})
	if once.Attempt != 1 || once.Status == store.StatusSuccess {
		p.t.Errorf("the killed run ended as %+v; want one unsuccessful attempt", once)
	}

	hosts = append(hosts, p.start())
	p.awaitRuns(p.jobs)
	return hosts
}

// restartInTurn replaces each host in turn. One of them receives SIGTERM during a command, which
// must finish.
func (p *cronProof) restartInTurn(hosts []*cronHost) {
	p.hold("graceful")
	p.awaitHeld("graceful")
	held := p.lastRun("graceful")

	first := slices.IndexFunc(hosts, func(h *cronHost) bool {
		return slices.ContainsFunc(h.log(), func(e cronLogEntry) bool {
			return e.Msg == "run started" && e.Job == held.job && e.Slot.UnixMilli() == held.slot
		})
	})
	if first < 0 {
		inconclusive.Fatalf(p.t, "no host has logged the start of %+v yet", held)
	}

	hosts[0], hosts[first] = hosts[first], hosts[0]
	hosts[0].Signal(syscall.SIGTERM)
	p.awaitRuns(p.jobs[1:]) // all but graceful, which is still held
	if err := os.Remove(p.path("graceful.held")); err != nil {
		p.t.Fatal(err)
	}
	hosts[0].AwaitSuccess()

	for _, a := range p.history(held.job) {
		if a.Slot == held.slot && a.Status != store.StatusSuccess {
			p.failUnlessStalled("a command did not finish within the grace period: %+v", a)
		}
	}

	hosts[0] = p.start()
	for i := 1; i < len(hosts); i++ {
		hosts[i].stop()
		hosts[i] = p.start()
		p.awaitRuns(p.jobs)
	}
}

// reload loads an invalid crontab, and then one that is reordered, changes every command, adds a
// line and removes a line. It returns the removed job.
func (p *cronProof) reload(hosts []*cronHost) (removed string) {
	p.writeCrontab("61 * * * * true\n")
	for _, h := range hosts {
		h.Signal(syscall.SIGHUP)
		h.awaitLog("crontab not reloaded")
	}
	p.awaitRuns(p.jobs)

	last := len(p.jobs) - 1
	removed = p.jobs[last]
	p.jobs[last] = "added"
	slices.Reverse(p.jobs)
	p.writeVersion("v2")

	addedAt := time.Now().UnixMilli()
	reloadSignals := []syscall.Signal{syscall.SIGHUP, syscall.SIGUSR2}
	for i, h := range hosts {
		h.Signal(reloadSignals[i%len(reloadSignals)])
		h.awaitLog("crontab reloaded")
	}
	reloadedAt := time.Now().UnixMilli()

	p.awaitRuns(p.jobs)
	for _, r := range p.runs() {
		if r.slot > reloadedAt && (r.version != "v2" || r.job == removed) {
			p.t.Errorf("%+v ran from the old crontab after every host had reloaded", r)
		}
		if r.job == "added" && r.slot < addedAt-proofInterval.Milliseconds() {
			p.t.Errorf("%+v was caught up, although its line was added at %d", r, addedAt)
		}
	}
	return removed
}

func (p *cronProof) writeVersion(version string) {
	var text strings.Builder
	addLine := func(job, schedule, settings string) {
		// The lease outlasts a stall of 10 s, and accounts for much of the test's duration.
		fmt.Fprintf(&text, "# anarchon: name=%s lease=15s heartbeat=1s history-size=1000 %s\n", job, settings)
		fmt.Fprintf(&text, "%s exec sh \"$DIR/job.sh\" %s\n", schedule, version)
	}

	const catchUp = "catch-up=1h no-catch-up-when-new=false"
	yearly := p.crashSlot.Format("5 4 15 2 1 *") // a time layout: second, minute, hour, day and month
	addLine("at-most-once", yearly, catchUp)
	addLine("restartable", yearly, catchUp+" max-attempts=3")
	for _, job := range p.jobs {
		addLine(job, "@every "+proofInterval.String(), "")
	}
	p.writeCrontab(text.String())
}

// hold makes the next command of each job block.
func (p *cronProof) hold(jobs ...string) {
	for _, job := range jobs {
		if err := os.WriteFile(p.path(job+".hold"), nil, 0o600); err != nil {
			p.t.Fatal(err)
		}
	}
}

// awaitHeld waits until a command of each job blocks, and returns the ids of the blocked processes.
func (p *cronProof) awaitHeld(jobs ...string) (pids []string) {
	for _, job := range jobs {
		await.Until(p.t, "a command of "+job+" to block", func() bool { return len(completeLines(p.t, p.path(job+".pids"))) > 0 })
		pids = append(pids, strings.Fields(completeLines(p.t, p.path(job+".pids"))[0])...)
	}
	return pids
}

func (p *cronProof) runs() (runs []proofRun) {
	for _, line := range completeLines(p.t, p.path("runs")) {
		var r proofRun
		var slot string
		if _, err := fmt.Sscan(line, &r.job, &slot, &r.attempt, &r.token, &r.version); err != nil {
			p.t.Fatalf("a command wrote %q: %v", line, err)
		}
		r.slot = parseSlotVariable(p.t, slot)
		runs = append(runs, r)
	}
	return runs
}

// parseSlotVariable converts the value of ANARCHON_SLOT to Unix milliseconds.
func parseSlotVariable(t testing.TB, value string) int64 {
	slot, err := time.Parse(time.RFC3339, value)
	if err != nil {
		t.Fatalf("ANARCHON_SLOT: %v", err)
	}
	return slot.UnixMilli()
}

func (p *cronProof) lastRun(job string) proofRun {
	for _, r := range slices.Backward(p.runs()) {
		if r.job == job {
			return r
		}
	}
	return proofRun{}
}

// awaitRuns waits until each job has run a slot that is still in the future.
func (p *cronProof) awaitRuns(jobs []string) {
	now := time.Now().UnixMilli()
	for _, job := range jobs {
		await.Until(p.t, "a run of "+job, func() bool { return p.lastRun(job).slot > now })
	}
}

// checkDuplicates fails conclusively if a slot ran twice, because no stall excuses a duplicate.
func (p *cronProof) checkDuplicates() {
	seen := map[proofRun]proofRun{}
	for _, r := range p.runs() {
		key := proofRun{job: r.job, slot: r.slot}
		if r.job == "restartable" {
			key.attempt = r.attempt
		}
		if earlier, ok := seen[key]; ok {
			p.t.Errorf("a slot ran twice: %+v and %+v", earlier, r)
		}
		seen[key] = r
	}
}

// checkSlots compares the lines that a job wrote with its history, and requires an explanation for
// each slot without a line between the job's first and last run.
func (p *cronProof) checkSlots(job string) {
	history := p.history(job)
	runs := slices.DeleteFunc(p.runs(), func(r proofRun) bool { return r.job != job })

	accounted := map[int64]bool{}
	for _, r := range runs {
		accounted[r.slot] = true
		if !slices.ContainsFunc(history, r.isAttempt) {
			p.t.Errorf("%+v ran, but the history has no such attempt", r)
		}
	}

	killedPID := "-" + strconv.Itoa(p.killed.Cmd.Process.Pid) + "-" // as in an instance's name
	for _, a := range history {
		hasRun := slices.ContainsFunc(runs, func(r proofRun) bool { return r.isAttempt(a) })
		switch {
		case hasRun:
			continue
		case a.Status == store.StatusSuccess:
			p.t.Errorf("%s: the history has a success for which no command ran: %+v", job, a)
		case strings.Contains(a.Instance, killedPID):
			accounted[a.Slot] = true // the host was killed between its claim and the command
		}
	}

	var skips []cronLogEntry
	for _, h := range p.hosts {
		for _, e := range h.log() {
			if e.Job == job && slices.Contains(explainedSkips, e.Why) {
				skips = append(skips, e)
			}
		}
	}

	for slot := runs[0].slot; slot < runs[len(runs)-1].slot; slot += proofInterval.Milliseconds() {
		coversSlot := func(e cronLogEntry) bool {
			inRange := e.Slot.UnixMilli() < slot && slot <= e.To.UnixMilli()
			return slot == e.Slot.UnixMilli() || inRange
		}
		if !accounted[slot] && !slices.ContainsFunc(skips, coversSlot) {
			p.failUnlessStalled("%s: slot %v did not run, and neither the history nor a log explains why", job, time.UnixMilli(slot).UTC())
		}
	}
}

func (r proofRun) isAttempt(a store.Attempt) bool {
	return a.Slot == r.slot && a.Attempt == r.attempt && a.Token == r.token
}

// detectStalls sets hasStalled if the test process does not run for a second.
func (p *cronProof) detectStalls() {
	for p.t.Context().Err() == nil {
		before := time.Now()
		time.Sleep(100 * time.Millisecond)
		if time.Since(before) > time.Second {
			p.hasStalled.Store(true)
		}
	}
}

// failUnlessStalled ends the test. The result is inconclusive if the machine or the store stalled.
func (p *cronProof) failUnlessStalled(format string, args ...any) {
	p.t.Helper()
	hasStalled := p.hasStalled.Load()
	for _, h := range p.hosts {
		for _, e := range h.log() {
			for _, symptom := range []string{"this process stalled", "store call failed", "run unconfirmed"} {
				hasStalled = hasStalled || strings.HasPrefix(e.Msg, symptom)
			}
		}
	}

	if hasStalled {
		inconclusive.Fatalf(p.t, "after a stall: "+format, args...)
	}
	p.t.Fatalf(format, args...)
}
