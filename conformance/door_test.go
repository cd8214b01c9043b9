package conformance

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/subject"
	"github.com/anarchon-go/anarchon/internal/inconclusive"
)

// typed runs this test binary with flags, as go test does, and returns what it printed and its
// exit status. If the run is inconclusive and has no failure, the calling test is inconclusive.
func typed(t *testing.T, args ...string) (string, int) {
	t.Helper()
	out, exit, records := typedUnderRunner(t, args...)
	if exit == 0 && len(records) > 0 {
		inconclusive.Fatalf(t, "%s\n%s", records[0].Test, out)
	}
	return out, exit
}

// typedUnderRunner runs this test binary as the test runner does, and also returns the
// inconclusive results that it recorded.
func typedUnderRunner(t *testing.T, args ...string) (out string, exit int, records []inconclusive.Record) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "records")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	out, exit = typedWithEnv(t, []string{inconclusive.FileVariable + "=" + file}, args...)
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

// typedPlainly runs this test binary without a test runner, so an inconclusive result fails the run.
func typedPlainly(t *testing.T, args ...string) (string, int) {
	t.Helper()
	return typedWithEnv(t, nil, args...)
}

func typedWithEnv(t *testing.T, env []string, args ...string) (string, int) {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), self, args...)
	cmd.Env = append(cmd.Environ(), env...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	err = cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return out.String(), cmd.ProcessState.ExitCode()
}

func lacks(t *testing.T, out string, parts ...string) {
	t.Helper()
	for _, p := range parts {
		if !strings.Contains(out, p) {
			t.Errorf("the output lacks %q:\n%s", p, out)
		}
	}
}

// Errors call a plugin by the name that it gives itself, whatever its file is called.
func TestPluginsOwnName(t *testing.T) {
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
	out, _ := typed(t, "-plugin", other, "-variant", "panic", "-test.run", "TestConformance/claim/running$")
	lacks(t, out, "plugin islands: claim: ")
	if strings.Contains(out, "plugin other: ") {
		t.Errorf("it is called by its file's name:\n%s", out)
	}
}

func TestDoor(t *testing.T) {
	kitTest(t)
	t.Parallel()
	plugin, err := islands()
	if err != nil {
		t.Fatal(err)
	}
	report := filepath.Join(t.TempDir(), "report")
	for _, tc := range []struct {
		name string
		args []string
		exit int
		says []string
	}{
		{
			"what one process can keep passes, and is no verdict",
			[]string{"-plugin", plugin, "-variant", "good", "-test.run", "TestConformance/describe/complete$", "-seed", "5", "-report", report}, 0,
			[]string{"1/", "pass     describe/complete", "PARTIAL: plugin islands 0.0.1 on the model, in memory, lease, variant good, seed 5: 1 of ", "no verdict"},
		}, {
			"processes without a common store are caught",
			[]string{"-plugin", plugin, "-variant", "good", "-test.run", "TestConformance/claim/one-winner$", "-seed", "5"}, 1,
			[]string{
				"fail     claim/one-winner", "rule:   R-CLAIM-1: Of all claims", "claims at once were granted; want exactly one", "usual causes: reading and writing in two steps",
				"again:  go test ./conformance -plugin=" + plugin + " -run 'TestConformance/claim/one-winner$' -seed 5 -variant good",
				"FAIL: plugin islands", "claim/one-winner: fail",
				"conformance: FAILED " + filepath.Base(plugin) + "/good: claim/one-winner: fail: ",
			},
		}, {
			"a plugin that hangs is an error, in time, and not every check waits for it",
			[]string{"-plugin", plugin, "-variant", "hang", "-test.run", "TestConformance/claim/", "-test.parallel", "1"}, 1,
			[]string{"error    claim/running", "was not answered in 10", "was not made: no claim is answered any more: one was given up after 10", "FAIL: plugin islands", "/hang: claim/running: error: "},
		}, {
			"a plugin that panics fails",
			[]string{"-plugin", plugin, "-variant", "panic", "-test.run", "TestConformance/claim/running$"}, 1,
			[]string{"fail     claim/running", "in a bad mood", "the last warnings of plugins and host"},
		}, {
			"a plugin that dies fails",
			[]string{"-plugin", plugin, "-variant", "exit", "-test.run", "TestConformance/claim/running$"}, 1,
			[]string{"fail     claim/running", "an error where an answer is due"},
		}, {
			"a plugin of another kind than its settings say fails",
			[]string{"-plugin", plugin, "-variant", "wrong-kind", "-test.run", "TestConformance/describe/tokens$"}, 1,
			[]string{"of kind claim-only; it declares lease"},
		}, {
			"an option given by hand replaces the variant's",
			[]string{"-plugin", plugin, "-variant", "panic", "-config", "mood=good", "-test.run", "TestConformance/claim/superseded$"}, 1,
			[]string{"fail     claim/superseded", "-config mood=…"}, // of the islands, not of the mood
		}, {
			"an unknown option is refused by the plugin's schema",
			[]string{"-plugin", plugin, "-variant", "good", "-config", "moood=good", "-test.run", "TestConformance"}, 1,
			[]string{`unknown option "moood"`, "mood"},
		}, {
			"an unknown variant is refused",
			[]string{"-plugin", plugin, "-variant", "none", "-test.run", "TestConformance"}, 1,
			[]string{`there is no variant "none"; known are`, "/none: no check: error: "},
		}, {
			"a plugin that is not there: every place tried",
			[]string{"-plugin", "no/such", "-test.run", "TestConformance"}, 1,
			[]string{"plugin no/such not found; tried", "conformance/no/such", "give a directory"},
		}, {
			"too little time is said before anything runs",
			[]string{"-plugin", plugin, "-variant", "good", "-test.run", "TestConformance", "-test.timeout", "1m"}, 1,
			[]string{"error: go test ends this run in", "pass -timeout 8m0s"},
		}, {
			"a selection without a check is an error",
			[]string{"-plugin", plugin, "-variant", "good", "-test.run", "TestConformance/no-such-family"}, 1,
			[]string{"-run and -skip leave none of the", "a check is TestConformance/FAMILY/NAME", "the families are describe, claim, "},
		}, {
			"a selection without the conformance test is an error",
			[]string{"-plugin", plugin, "-variant", "good", "-test.run", "claim/one-winner"}, 1,
			[]string{`nothing was judged: -run "claim/one-winner" selects no check`, "a check is TestConformance/FAMILY/NAME"},
		}, {
			"no plugin: the reason, and what to do",
			[]string{"-test.run", "TestConformance$", "-test.v"}, 0,
			[]string{"SKIP: TestConformance", "-plugin=DIR_OR_BINARY"},
		}, {
			"flags that would do nothing",
			[]string{"-variant", "x"}, 2, []string{"need -plugin=DIR_OR_BINARY"},
		}, {
			"arguments that are no flags",
			[]string{"plugin=x"}, 2, []string{`unexpected arguments ["plugin=x"]`},
		}, {
			"an option without a value",
			[]string{"-config", "x"}, 2, []string{`"x" is not of the form key=value`},
		}, {
			"an option given twice",
			[]string{"-config", "x=1", "-config", "x=2"}, 2, []string{`option "x" is given twice`},
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			run := typed
			if slices.Contains(tc.args, "hang") {
				skipUnderShort(t)
				run = typedPlainly
			}
			t.Parallel()
			out, exit := run(t, tc.args...)
			if exit != tc.exit {
				t.Errorf("exit status %d; want %d", exit, tc.exit)
			}
			lacks(t, out, tc.says...)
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
