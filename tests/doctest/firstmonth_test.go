//go:build linux || darwin

package doctest

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestFirstMonth runs two instances of the README's program and of the cron guide's crontab, and
// operates them with the commands that the manual prints. It checks what the jobs do, and not what
// the commands report.
func TestFirstMonth(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: waits for real slots and polls")
	}

	bin := t.TempDir()
	for name, folder := range map[string]string{
		"anarchon":               "cmd/anarchon",
		"anarchon-plugin-sqlite": "plugins/sqlite",
		"quickstart":             "examples/quickstart",
	} {
		program := proc.Program{Package: at(folder), Flags: []string{"-ldflags=-w"}}
		if err := program.BuildAt(filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}

	// The subtests mostly wait, so they run concurrently whatever -parallel allows.
	var subtests sync.WaitGroup
	defer subtests.Wait()
	for name, test := range map[string]func(*testing.T){
		"README, one job":  func(t *testing.T) { operateJob(startReadmeProgram(t, bin), "hello") },
		"README, all jobs": func(t *testing.T) { operateAllJobs(startReadmeProgram(t, bin)) },
		"cron guide":       func(t *testing.T) { operateJob(startCronGuide(t, bin), "backup") },
		"move, one job":    func(t *testing.T) { pauseNewStore(t, bin, `anarchon pause "$JOB"`) },
		"move, all jobs":   func(t *testing.T) { pauseNewStore(t, bin, "anarchon pause -all") },
	} {
		subtests.Go(func() { t.Run(name, test) })
	}
}

// operateJob lists, pauses, triggers, resumes and checks the job.
func operateJob(s *site, job string) {
	s.awaitRun("the first run")
	if list := s.run("anarchon runs"); !strings.Contains(list, "\n  "+job+" ") {
		s.t.Fatalf("the list lacks the job %s:\n%s", job, list)
	}

	s.run("anarchon pause " + job)
	s.expectPause()

	before := len(s.runs())
	s.run("anarchon trigger " + job) // during the pause, so that no other run can be mistaken for it
	s.await("the manual run", func() bool { return len(s.runs()) > before })
	s.expectPause()

	s.run("anarchon resume " + job)
	s.awaitRun("a run after the pause")
	s.run("anarchon runs -check")
	s.stop()
	expectShortWait(s, job)
}

// expectShortWait checks that the job is registered without MaxRuns. Tools then know that the job is
// not waiting for capacity, and report it within minutes now that its instances have stopped. Package
// overview tests that wait in virtual time.
func expectShortWait(s *site, job string) {
	c, err := storekit.Open(s.t.Context(), storekit.Plugin{
		Path:      filepath.Join(s.bin, "anarchon-plugin-sqlite"),
		URL:       "sqlite:" + filepath.Join(s.dir, s.database),
		Namespace: s.namespace,
	})
	if err != nil {
		s.t.Fatal(err)
	}
	defer c.Close()

	stored, err := c.GetControl(s.t.Context(), store.GetControlRequest{Keys: []string{control.JobKey(job)}})
	if err != nil || len(stored.Records) != 1 || !strings.Contains(stored.Records[0].Value, `"noMaxRuns":true`) {
		s.t.Errorf("the record of %s is %+v, %v; want a definition without MaxRuns", job, stored.Records, err)
	}
}

// operateAllJobs pauses and resumes the namespace.
func operateAllJobs(s *site) {
	s.awaitRun("the first run")
	s.run("anarchon pause -all")
	s.expectPause()
	s.run("anarchon resume -all")
	s.awaitRun("a run after the pause")
	s.stop()
}

// pauseNewStore runs a pause of the page on moving against a store that does not exist yet, and checks
// that the README's program then runs nothing on that store.
func pauseNewStore(t *testing.T, bin, command string) {
	s := newSite(t, bin, "docs/operations/move-to-another-store.md")
	s.env = []string{"NEW=sqlite:quickstart.db", "NAMESPACE=hello", "JOB=hello"}
	s.run(command)

	s.startQuickstart()
	s.expectPause()
	s.stop()
	if runs := s.runs(); len(runs) > 0 {
		t.Errorf("the job ran on the paused store: %q", runs)
	}
}

// startReadmeProgram starts the README's program, which the page on pausing operates.
func startReadmeProgram(t *testing.T, bin string) *site {
	s := newSite(t, bin, "docs/operations/pause-trigger-stop.md")
	s.startQuickstart()
	return s
}

func (s *site) startQuickstart() {
	s.database = "quickstart.db"
	s.namespace = "hello"
	s.start("quickstart")
	s.runs = func() []string {
		return slices.DeleteFunc(s.stdout(), func(line string) bool { return !strings.HasPrefix(line, "run of ") })
	}
}

// startCronGuide starts the guide's crontab with the guide's command. The store is SQLite, and the
// nightly line is due every two seconds, so that a pause has slots to skip.
func startCronGuide(t *testing.T, bin string) *site {
	s := newSite(t, bin, "docs/guides/cron.md")
	s.database = "jobs.db"
	s.namespace = "ops"

	const nightly = "30 2 * * * "
	crontabs := s.blocks("crontab")
	if !strings.Contains(crontabs[0], nightly) {
		t.Fatalf("the guide's first crontab lacks the schedule %q:\n%s", nightly, crontabs[0])
	}

	record := filepath.Join(s.dir, "runs")
	for name, text := range map[string]string{
		"crontab": strings.Replace(crontabs[0], nightly, "@every 2s ", 1),
		"store":   "sqlite:" + s.database + "\n",
		"backup":  "#!/bin/sh\necho \"run of $ANARCHON_SLOT\" >>runs\n",
	} {
		if err := os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	s.run("anarchon cron -check")
	s.start(s.command("anarchon cron -store"))
	s.runs = func() []string {
		text, _ := os.ReadFile(record) // the first run creates the file
		return slices.Collect(strings.Lines(string(text)))
	}
	return s
}
