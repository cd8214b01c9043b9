package upgradetest

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// TestOperatorWithReleasedInstance checks that today's command pauses, stops and triggers jobs
// while a released instance and a current one share a store.
func TestOperatorWithReleasedInstance(t *testing.T) {
	t.Parallel()
	database := newSQLite(t)
	sh := newShell(t, current, database)

	current.probe(t, "instance") // built first, so that the released instance does not run during the build
	old := startInstance(t, previous, "old", database)
	old.await("started", "shared", 0)
	today := startInstance(t, current, "today", database)
	both := []*instanceProcess{old, today}
	for _, in := range both {
		in.await("started", in.name+"/frequent", 0)
		in.await("started", in.name+"/long", 0)
	}

	sh.run("pause -all -why maintenance")
	paused := time.Now().UnixMilli()
	for _, in := range both {
		in.checkPaused(paused)
	}

	sh.run("resume -all")
	for _, in := range both {
		in.await("started", in.name+"/frequent", paused)
	}

	// The released instance holds the job shared, which the current instance has registered.
	for _, job := range []struct {
		name   string
		holder *instanceProcess // has the run that is stopped
		server *instanceProcess // starts the manual run
	}{
		{name: "old/long", holder: old, server: old},
		{name: "today/long", holder: today, server: today},
		{name: "shared", holder: old, server: today},
	} {
		sh.run("stop " + job.name + " -why hangs")
		job.holder.await("cancelled", job.name, 0)

		sh.run("trigger " + job.name)
		if job.name == "shared" { // either instance may serve the request
			await.Until(t, "a manual run of shared", func() bool {
				return old.count("started", job.name, paused)+today.count("started", job.name, paused) > 0
			})
		} else {
			job.server.await("started", job.name, paused)
		}

		if n := old.count("started", job.name, 0) + today.count("started", job.name, 0); n != 2 {
			t.Errorf("%s started %d times, want the stopped run and the manual run", job.name, n)
		}
	}
}

// instanceProcess is a process of the program in the directory instance.
type instanceProcess struct {
	*proc.Process
	t    *testing.T
	name string
	stop func() // shuts the instance down, and waits until it has exited
}

func startInstance(t *testing.T, v *version, name string, database sharedStore) *instanceProcess {
	t.Helper()
	config := must(json.Marshal(withNamespace(database.config)))(t)
	cmd := exec.Command(v.probe(t, "instance"), name, v.plugin(t, database.plugin), string(config))
	in := &instanceProcess{Process: proc.Start(t, cmd), t: t, name: name}
	in.stop = sync.OnceFunc(func() {
		in.Stdin.Close()
		in.AwaitSuccess()
	})
	t.Cleanup(in.stop)
	return in
}

// count returns how often the instance has reported the event for slots after the given time.
func (in *instanceProcess) count(event, job string, after int64) (n int) {
	for _, line := range in.Unread() {
		var gotEvent, gotJob string
		var slot int64
		if _, err := fmt.Sscan(line, &gotEvent, &gotJob, &slot); err != nil {
			in.t.Fatalf("instance %s printed %q: %v", in.name, line, err)
		}
		if gotEvent == event && gotJob == job && slot > after {
			n++
		}
	}
	return n
}

func (in *instanceProcess) await(event, job string, after int64) {
	in.t.Helper()
	await.Until(in.t, fmt.Sprintf("instance %s reports %s as %s", in.name, job, event), func() bool { return in.count(event, job, after) > 0 })
}

// checkPaused checks that the instance skips its frequent job after the given time.
func (in *instanceProcess) checkPaused(after int64) {
	in.t.Helper()
	job := in.name + "/frequent"
	await.Until(in.t, "a slot of "+job, func() bool { return in.count("paused", job, after)+in.count("started", job, after) > 0 })
	if n := in.count("started", job, after); n != 0 {
		in.t.Errorf("instance %s started %d runs during the pause", in.name, n)
	}
}

// awaitRunning waits until the instance starts a future slot of its frequent job.
func (in *instanceProcess) awaitRunning() {
	in.t.Helper()
	in.await("started", in.name+"/frequent", time.Now().UnixMilli())
}

// call makes the instance call methods of its scheduler, and waits until they have succeeded.
func (in *instanceProcess) call(methods ...string) {
	in.t.Helper()
	last := methods[len(methods)-1]
	before := in.count("called", last, 0)
	must(fmt.Fprintln(in.Stdin, strings.Join(methods, " ")))(in.t)
	await.Until(in.t, fmt.Sprintf("instance %s has called %v", in.name, methods), func() bool { return in.count("called", last, 0) > before })
}
