package conformance

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/subject"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
)

// execSuite runs this test binary with flags, as go test does, and returns what it printed and its
// exit status. If the run is inconclusive and has no failure, the calling test is inconclusive.
func execSuite(t *testing.T, args ...string) (string, int) {
	t.Helper()
	out, exit, records := execUnderRunner(t, args...)
	if exit == 0 && len(records) > 0 {
		inconclusive.Fatalf(t, "%s\n%s", records[0].Test, out)
	}
	return out, exit
}

// execUnderRunner runs this test binary as the test runner does, and also returns the
// inconclusive results that it recorded.
func execUnderRunner(t *testing.T, args ...string) (out string, exit int, records []inconclusive.Record) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "records")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}

	out, exit = execWithEnv(t, []string{inconclusive.FileVariable + "=" + file}, args...)

	lines, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(lines) {
		var record inconclusive.Record
		if err := json.Unmarshal(line, &record); err != nil {
			t.Fatal(err)
		}
		records = append(records, record)
	}
	return out, exit, records
}

// execPlain runs this test binary without a test runner, so an inconclusive result fails the run.
func execPlain(t *testing.T, args ...string) (string, int) {
	t.Helper()
	return execWithEnv(t, nil, args...)
}

// temporaryReport matches the directory to which a failed run without -report writes its report.
var temporaryReport = regexp.MustCompile(`report: (\S+/anarchon-report-\d+)/`)

func execWithEnv(t *testing.T, env []string, args ...string) (string, int) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	cmd := exec.CommandContext(t.Context(), self, args...)
	cmd.Env = append(cmd.Environ(), env...)
	var out bytes.Buffer
	cmd.Stdout = &out
	cmd.Stderr = &out

	err = cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}

	if m := temporaryReport.FindStringSubmatch(out.String()); m != nil {
		t.Cleanup(func() { os.RemoveAll(m[1]) })
	}
	return out.String(), cmd.ProcessState.ExitCode()
}

func wantOutput(t *testing.T, out string, parts ...string) {
	t.Helper()
	for _, p := range parts {
		if !strings.Contains(out, p) {
			t.Errorf("the output lacks %q:\n%s", p, out)
		}
	}
}

// Errors use the name that the plugin declares, not its file name.
func TestErrorsUseDeclaredPluginName(t *testing.T) {
	kitTest(t)
	t.Parallel()
	plugin, err := islands()
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	other := filepath.Join(dir, "anarchon-plugin-other")
	if err := os.Symlink(filepath.Join(filepath.Dir(plugin), subject.SettingsFile), filepath.Join(dir, subject.SettingsFile)); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(plugin, other); err != nil {
		t.Fatal(err)
	}

	out, _ := execSuite(t, "-plugin", other, "-variant", "panic", "-test.run", "TestConformance/claim/running$")
	wantOutput(t, out, "plugin islands: claim: ")
	if strings.Contains(out, "plugin other: ") {
		t.Errorf("the output uses the plugin's file name instead of its declared name:\n%s", out)
	}
}

func TestCommandLine(t *testing.T) {
	kitTest(t)
	t.Parallel()
	plugin, err := islands()
	if err != nil {
		t.Fatal(err)
	}

	report := filepath.Join(t.TempDir(), "report")
	for _, tc := range []struct {
		name      string
		args      []string
		exit      int
		wantTexts []string
	}{
		{
			"a single passing check gives a partial verdict",
			[]string{"-plugin", plugin, "-variant", "good", "-test.run", "TestConformance/describe/complete$", "-seed", "5", "-report", report}, 0,
			[]string{
				"1/", "pass     describe/complete",
				"PARTIAL: plugin islands 0.0.1 on the memory of this process, lease, variant good, seed 5: " +
					"1 passed, 0 failed, 0 not applicable, ",
				"no verdict",
			},
		}, {
			"processes without a common store are caught",
			[]string{"-plugin", plugin, "-variant", "good", "-test.run", "TestConformance/claim/one-winner$", "-seed", "5"}, 1,
			[]string{
				"fail     claim/one-winner", "rule:   R-CLAIM-1: Of all claims",
				"concurrent claims were granted; want exactly one", "likely cause: reading and writing in two steps",
				" -run '^TestConformance$/^claim$/^one-winner$' -plugin " + plugin + " -seed 5 -variant good",
				"FAIL: plugin islands",
				"conformance: FAILED " + filepath.Base(plugin) + "/good: claim/one-winner: ",
			},
		}, {
			"a hanging plugin is reported as an error, and later checks do not wait for it",
			[]string{"-plugin", plugin, "-variant", "hang", "-test.run", "TestConformance/claim/", "-test.parallel", "1", "-test.v"}, 1,
			[]string{
				"error    claim/running", "got no response in 10",
				"was not sent: the plugin no longer responds to claim calls: one timed out after 10",
				"FAIL: plugin islands", "/hang: claim/", "a call blocks, for example on a lock that was not released",
			},
		}, {
			"a plugin that panics fails",
			[]string{"-plugin", plugin, "-variant", "panic", "-test.run", "TestConformance/claim/running$"}, 1,
			[]string{"fail     claim/running", "in a bad mood"},
		}, {
			"a plugin that dies fails",
			[]string{"-plugin", plugin, "-variant", "exit", "-test.run", "TestConformance/claim/running$"}, 1,
			[]string{"fail     claim/running", "want a response, got an error"},
		}, {
			"a plugin fails if its kind differs from its settings",
			[]string{"-plugin", plugin, "-variant", "wrong-kind", "-test.run", "TestConformance/describe/tokens$"}, 1,
			[]string{"specifies kind claim-only, but the plugin declares lease"},
		}, {
			"-config overrides the option of the variant",
			[]string{"-plugin", plugin, "-variant", "panic", "-config", "mood=good", "-test.run", "TestConformance/claim/superseded$"}, 1,
			[]string{"fail     claim/superseded", "-config mood=good"}, // fails because the processes share no store, not because of a panic
		}, {
			"the verdict quotes the reason why a fault does not apply",
			[]string{"-plugin", plugin, "-variant", "no-clock", "-test.run", "TestConformance/^clock$/^(set|lease)$"}, 0,
			[]string{`0 failed, 2 not applicable`, `DECLARED NOT APPLICABLE: clock/lease, clock/set ("each process has its own store")`},
		}, {
			"an unknown option is refused by the plugin's schema",
			[]string{"-plugin", plugin, "-variant", "good", "-config", "moood=good", "-test.run", "TestConformance"}, 1,
			[]string{`unknown option "moood"`, "mood"},
		}, {
			"a wrong statement while opening the store is a final failure",
			[]string{"-plugin", plugin, "-variant", "good", "-config", "mood=bad-sql"}, 1,
			[]string{`column "locked_until" does not exist`},
		}, {
			"an unknown variant is refused",
			[]string{"-plugin", plugin, "-variant", "none", "-test.run", "TestConformance"}, 1,
			[]string{`there is no variant "none"; known are`, "/none: no check: error: "},
		}, {
			"a missing plugin is reported with every path that was tried",
			[]string{"-plugin", "no/such", "-test.run", "TestConformance"}, 1,
			[]string{"plugin no/such not found; tried", "conformance/no/such", "give a directory"},
		}, {
			"a timeout that is too short is reported before any check runs",
			[]string{"-plugin", plugin, "-variant", "good", "-test.run", "TestConformance", "-test.timeout", "1m"}, 1,
			[]string{"error: the go test timeout expires in", "pass -timeout 8m0s"},
		}, {
			"a timeout that is shorter than the observation is reported before any check runs",
			[]string{"-plugin", plugin, "-variant", "good", "-observe", "1h", "-test.timeout", "10m"}, 1,
			[]string{"error: the go test timeout expires in", "pass -timeout 2h34m0s"},
		}, {
			"an observation without a length is rejected",
			[]string{"-plugin", plugin, "-observe", "0"}, 2, []string{"-observe: cannot observe the memory window for 0s"},
		}, {
			"a selection without a check is an error",
			[]string{"-plugin", plugin, "-variant", "good", "-test.run", "TestConformance/no-such-family"}, 1,
			[]string{"-run and -skip select none of the", "use TestConformance/FAMILY/NAME for one check", "the families are contract, describe, claim, "},
		}, {
			"a selection without the conformance test is an error",
			[]string{"-plugin", plugin, "-variant", "good", "-test.run", "claim/one-winner"}, 1,
			[]string{`no check ran: -run "claim/one-winner" selects no check`, "a check is TestConformance/FAMILY/NAME"},
		}, {
			"without -plugin the test is skipped with instructions",
			[]string{"-test.run", "TestConformance$", "-test.v"}, 0,
			[]string{"SKIP: TestConformance", "-plugin=DIR_OR_BINARY"},
		}, {
			"flags that need -plugin are rejected without it",
			[]string{"-variant", "x"}, 2, []string{"need -plugin=DIR_OR_BINARY"},
		}, {
			"positional arguments are rejected",
			[]string{"plugin=x"}, 2, []string{`unexpected arguments ["plugin=x"]`},
		}, {
			"an option without a value is rejected",
			[]string{"-config", "x"}, 2, []string{`"x" is not of the form key=value`},
		}, {
			"an option given twice is rejected",
			[]string{"-config", "x=1", "-config", "x=2"}, 2, []string{`option "x" is given twice`},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			run := execSuite
			if slices.Contains(tc.args, "hang") {
				skipUnderShort(t)
				run = execPlain
			}
			t.Parallel()

			out, exit := run(t, tc.args...)
			if exit != tc.exit {
				t.Errorf("exit status %d; want %d", exit, tc.exit)
			}
			wantOutput(t, out, tc.wantTexts...)

			if !slices.Contains(tc.args, "-report") {
				return
			}
			for _, name := range []string{"conformance.json", "junit.xml"} {
				if b, err := os.ReadFile(filepath.Join(report, name)); err != nil || !bytes.Contains(b, []byte("describe/complete")) {
					t.Errorf("the report's %s: %d bytes, error %v", name, len(b), err)
				}
			}
		})
	}
}
