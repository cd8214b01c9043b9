package upgradetest

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// TestReleasedCommands runs one operator's script with the previous release's command and instance, and
// takes its exit codes as the reference. Both commands must exit the same beside today's instance.
func TestReleasedCommands(t *testing.T) {
	t.Parallel()
	reference := runOperatorScript(t, previous, previous)
	for _, command := range []*version{previous, current} {
		t.Run(command.name, func(t *testing.T) {
			t.Parallel()
			for _, broken := range brokenFacts(reference, runOperatorScript(t, command, current)) {
				t.Error(broken)
			}
		})
	}
}

// runOperatorScript uses every operator command, checks the effects, and returns the exit codes.
func runOperatorScript(t *testing.T, command, instance *version) facts {
	database := newSQLite(t)
	sh := newShell(t, command, database)
	instance.probe(t, "instance") // built first, so that no lease expires during the build
	client := open(t, instance.plugin(t, "sqlite"), database.config)

	sh.run("pause -all -why early -allow-unknown")
	sh.run("resume -all")
	sh.run("pause svc/frequent -why early -allow-unknown")

	deployed := time.Now().UnixMilli()
	in := startInstance(t, instance, "svc", database)
	in.await("started", "svc/long", 0)
	in.await("started", "shared", 0)
	in.checkPaused(0)

	sh.run("resume svc/frequent -yes")
	in.awaitRunning()

	for _, jobs := range []string{"svc/frequent", "-all"} {
		sh.run("pause " + jobs + " -why maintenance")
		in.checkPaused(time.Now().UnixMilli())
		sh.run("resume " + jobs + " -by ann")
		in.awaitRunning()
	}

	sh.run("stop svc/long -why hangs")
	in.await("cancelled", "svc/long", 0)
	sh.run("trigger svc/long")
	in.await("started", "svc/long", deployed) // the slot of the first run precedes the deploy
	sh.run("stop shared other")
	in.await("cancelled", "shared", 0)

	abandonRuns(t, client, "removed", "renamed")
	sh.try("close svc/long") // the run is held
	sh.try("stop removed")   // the run is not held
	sh.run("close removed")
	sh.run("close renamed other")
	closed := []string{"removed", "renamed"}
	if left := must(client.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: closed}))(t).Runs; len(left) > 0 {
		t.Errorf("after close, the unfinished runs are %+v; want none", left)
	}

	for _, line := range []string{"runs", "runs -json", "runs svc/long", "runs svc/long -json"} {
		if out := sh.run(line); !strings.Contains(out, "svc") {
			t.Errorf("anarchon %s names neither the instance svc nor its jobs:\n%s", line, out)
		}
	}
	return sh.exitCodes
}

// TestPauseAllAndResumeAllShareADeadline checks that PauseAll leaves time for ResumeAll,
// although it waits for other instances.
func TestPauseAllAndResumeAllShareADeadline(t *testing.T) {
	t.Parallel()
	in := startInstance(t, current, "svc", newSQLite(t))
	in.awaitRunning()
	in.call("PauseAll", "ResumeAll")
	in.awaitRunning()
}

// abandonRuns gives each job a run whose lease has expired.
func abandonRuns(t *testing.T, s store.Store, jobs ...string) {
	t.Helper()
	for _, job := range jobs {
		must(s.Claim(t.Context(), store.ClaimRequest{
			Job: job, Slot: dueSlot(), ID: store.NewClaimID(), Instance: "crashed", Reason: store.ReasonScheduled, Lease: 100 * time.Millisecond,
			MaxLate: time.Hour, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 100, Schedule: "@hourly UTC",
		}))(t)
		await.Until(t, "the lease of "+job+" has expired", func() bool {
			return must(s.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: []string{job}}))(t).Runs[0].Left <= 0
		})
	}
}

// A sharedStore is a store with leases that instances and commands open.
type sharedStore struct {
	plugin string // the plugin's name
	config map[string]any
}

func newSQLite(t *testing.T) sharedStore {
	return sharedStore{plugin: "sqlite", config: leaseStore(t, "sqlite")}
}

// A shell runs a version's command on a store.
type shell struct {
	t               *testing.T
	command, plugin string
	config          map[string]any
	exitCodes       facts // by command line
}

func newShell(t *testing.T, v *version, database sharedStore) *shell {
	t.Helper()
	return &shell{
		t:         t,
		command:   v.commandWithoutKit(t),
		plugin:    v.plugin(t, database.plugin),
		config:    withNamespace(database.config),
		exitCodes: facts{},
	}
}

// withStore appends the flags that select the store to args.
func (sh *shell) withStore(args ...string) []string {
	args = append(args, "-plugin", sh.plugin)
	for option, value := range sh.config {
		args = append(args, "-config", fmt.Sprintf("%s=%v", option, value))
	}
	return args
}

// try runs a command line that may exit with any code.
func (sh *shell) try(line string) result {
	sh.t.Helper()
	args := sh.withStore(strings.Fields(line)...)
	if strings.HasPrefix(line, "pause -all") {
		args = append(args, "-no-wait")
	}

	r := try(sh.t, ".", sh.command, args...)
	sh.t.Logf("anarchon %s: exit code %d\n%s", line, r.code, r.stderr)
	sh.exitCodes[line] = strconv.Itoa(r.code)
	return r
}

// run runs a command line that must succeed, and returns its standard output.
func (sh *shell) run(line string) string {
	sh.t.Helper()
	r := sh.try(line)
	if r.code != 0 {
		sh.t.Fatalf("anarchon %s: exit code %d, want 0\n%s", line, r.code, r.stdout)
	}
	return r.stdout
}
