package upgradetest

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// TestReleaseKeepsClosures checks that the previous release reads a job's record with a closure, and keeps
// the closure whenever it writes the record.
func TestReleaseKeepsClosures(t *testing.T) {
	t.Parallel()
	database := newSQLite(t)
	old := newShell(t, previous, database)
	today := newShell(t, current, database)

	// The job has no slot during the test, so it runs only when it is triggered.
	month := time.Now().UTC().AddDate(0, 6, 0).Month()
	startDaemon := func(minute int) (stop func()) {
		schedule := fmt.Sprintf("%d 0 1 %d *", minute, month)
		crontab := filepath.Join(t.TempDir(), "crontab")
		writeFile(t, crontab, "CRON_TZ=UTC\n# anarchon: name=mail\n"+schedule+" false\n")

		cmd := exec.Command(old.command, old.withStore("cron", crontab)...)
		daemon := proc.Start(t, cmd)
		await.Until(t, "the released daemon has registered "+schedule, func() bool {
			return strings.Contains(old.try("runs -overview -json").stdout, schedule)
		})
		return func() {
			if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
				t.Fatal(err)
			}
			daemon.AwaitSuccess()
		}
	}
	fail := func() {
		old.run("trigger mail")
		await.Until(t, "mail has failed", func() bool { return today.try("runs -check mail").code == 1 })
	}
	wantClosure := func(after string) {
		t.Helper()
		if history := today.run("runs mail -json"); strings.Count(history, `"closed":{"by":"kim","why":"bounced"`) != 1 {
			t.Fatalf("after %s, want one closed attempt in:\n%s", after, history)
		}
	}

	stop := startDaemon(1)
	fail()
	today.run("close mail -by kim -why bounced")
	today.run("runs -check mail")
	stop()
	wantClosure("a shutdown")

	// The second pause moves the first into the record.
	for _, line := range []string{"pause mail -why a", "resume mail", "pause mail -why b", "resume mail", "pause -all -why c", "resume -all", "forget mail"} {
		old.run(line)
		wantClosure(line)
	}

	defer startDaemon(2)()
	wantClosure("a registration with another schedule")
	today.run("runs -check mail")

	fail()
	wantClosure("a later failure")
}
