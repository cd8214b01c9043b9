package conformance

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/subject"
)

// buildOnce returns a function that builds a plugin from testdata on its first call and copies the
// plugin's conformance.yaml next to the binary.
func buildOnce(name string) func() (string, error) {
	var dir string
	afterTests = append(afterTests, func() { os.RemoveAll(dir) })
	return sync.OnceValues(func() (_ string, err error) {
		if dir, err = os.MkdirTemp("", name); err != nil {
			return "", err
		}

		source := filepath.Join("testdata", name)
		binary, err := subject.Build(context.Background(), source, dir)
		if err != nil {
			return "", err
		}

		settings, err := os.ReadFile(filepath.Join(source, subject.SettingsFile))
		if err != nil {
			return "", err
		}
		return binary, os.WriteFile(filepath.Join(dir, subject.SettingsFile), settings, 0o600)
	})
}

var (
	islands      = buildOnce("islands") // its processes share no state
	faultyPlugin = buildOnce("liar")    // breaks one rule at a time
	orphan       = buildOnce("orphan")  // outlives its host
)

// Real plugin processes that break one rule each fail the corresponding check, and the summary line
// names that check.
func TestFaultyPluginsAreCaught(t *testing.T) {
	kitTest(t)
	if testing.Short() {
		t.Skip("builds and starts dozens of plugins")
	}
	t.Parallel()

	plugin, err := faultyPlugin()
	if err != nil {
		t.Fatal(err)
	}

	for _, tc := range []struct {
		variant, check string
		exit           int
		wantTexts      []string
	}{
		{"honest", "claim/running", 0, []string{"pass     claim/running"}},
		{"flood", "claim/superseded-closes", 1, []string{"lines of the plugin's log were dropped"}},
		{"nonsense", "claim/running", 1, []string{"claim/running: "}},
		{"negative", "claim/running", 1, []string{"fail     claim/running"}},
		{"tokenless", "describe/tokens", 1, []string{"fail     describe/tokens"}},
		{"huge-error", "claim/running", 1, []string{"fail     claim/running", "no! no! "}},
		{"forgets", "memory/age", 1, []string{"fail     memory/age"}},
		{"no-heartbeat", "describe/verbs", 1, []string{"fail     describe/verbs", "heartbeat fails"}},
		{"no-history", "describe/verbs", 1, []string{"fail     describe/verbs", "history fails"}},
		{"crashes", "describe/verbs", 1, []string{"fail     describe/verbs", "R-PROCESS-2", "last output:", "Error: read ECONNRESET"}},
		{"renews", "lease/idle-host", 1, []string{"fail     lease/idle-host"}},
		{"local-time", "describe/now", 1, []string{"fail     describe/now", "different time zones"}},
		{"short-batches", "batch/many-at-once", 1, []string{"item 11 in a batch of "}},
		{"creates", "format/set-up-at-once", 1, []string{"fail     format/set-up-at-once", "R-FORMAT-5"}},
		{"own-clock", "late/bound", 1, []string{"fail     late/bound"}},
	} {
		t.Run(tc.variant, func(t *testing.T) {
			t.Parallel()
			out, exit := execSuite(t, "-plugin", plugin, "-variant", tc.variant, "-observe", "3s", "-test.run", "TestConformance/"+tc.check+"$")
			if exit != tc.exit {
				t.Errorf("exit status %d; want %d", exit, tc.exit)
			}
			if len(out) > 1<<20 {
				t.Fatalf("the output has %d bytes; want at most 1 MiB", len(out))
			}

			if exit != 0 {
				tc.wantTexts = append(tc.wantTexts, "conformance: FAILED "+filepath.Base(plugin)+"/"+tc.variant+": ")
			}
			wantOutput(t, out, tc.wantTexts...)
		})
	}
}

// A real plugin that outlives its host is caught, and the suite leaves none behind.
func TestOrphan(t *testing.T) {
	kitTest(t)
	if testing.Short() {
		t.Skip("builds and starts plugins")
	}
	t.Parallel()

	plugin, err := orphan()
	if err != nil {
		t.Fatal(err)
	}

	for check, exit := range map[string]int{"claim/running": 0, "kill/holder": 0, "kill/host": 1} {
		t.Run(check, func(t *testing.T) {
			run := execSuite
			if exit != 0 { // a plugin that ends too late is reported as inconclusive
				run = execPlain
			}

			out, got := run(t, "-plugin", plugin, "-test.run", "TestConformance/"+check+"$")
			if got != exit {
				t.Errorf("exit status %d; want %d\n%s", got, exit, out)
			}
			if exit != 0 {
				wantOutput(t, out, "the host was killed, and its plugin still runs 5 s later",
					"conformance: FAILED "+filepath.Base(plugin)+"/default: kill/host: ")
			}
		})
	}

	// The plugin processes were stopped or killed, but may take a while to exit on a busy machine.
	left := processesOf(t, plugin)
	for end := time.Now().Add(10 * time.Second); len(left) > 0 && time.Now().Before(end); left = processesOf(t, plugin) {
		time.Sleep(50 * time.Millisecond)
	}
	if len(left) > 0 {
		t.Errorf("plugin processes %v are still running after the suite ended", left)
	}
}

// processesOf returns the ids of the processes that run binary, according to /proc.
func processesOf(t *testing.T, binary string) (pids []string) {
	t.Helper()
	links, err := filepath.Glob("/proc/[0-9]*/exe")
	if err != nil {
		t.Fatal(err)
	}

	for _, link := range links {
		if target, err := os.Readlink(link); err == nil && target == binary {
			pids = append(pids, filepath.Base(filepath.Dir(link)))
		}
	}
	return pids
}
