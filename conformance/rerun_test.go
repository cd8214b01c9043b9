package conformance

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
)

// execShell runs a command line in dir, and returns its output. The output goes to a regular file,
// where the suite cannot write past go test.
func execShell(t *testing.T, dir, line string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "output")
	cmd := exec.CommandContext(t.Context(), "sh", "-c", `exec >"$0" 2>&1; `+line, file)
	cmd.Dir = dir
	_ = cmd.Run() // the callers check the output

	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	out := string(b)

	if m := temporaryReport.FindStringSubmatch(out); m != nil {
		t.Cleanup(func() { os.RemoveAll(m[1]) })
	}
	if strings.Contains(out, "inconclusive: ") {
		inconclusive.Fatalf(t, "%s", out)
	}
	return out
}

func TestPrintedCommandRepeatsTheFailure(t *testing.T) {
	kitTest(t)
	skipUnderShort(t)
	t.Parallel()
	plugin, err := islands()
	if err != nil {
		t.Fatal(err)
	}

	out, _ := execSuite(t, "-plugin", plugin, "-variant", "good", "-config", "mood=panic", "-seed", "5", "-test.run", "TestConformance/claim/running$")
	_, command, _ := strings.Cut(out, "again:\n")
	command, _, _ = strings.Cut(command, "\n")
	wantOutput(t, execShell(t, t.TempDir(), command), "in a bad mood", "variant good, seed 5: 0 passed, 1 failed")
}

func TestReadmeCommandShowsTheVerdict(t *testing.T) {
	kitTest(t)
	skipUnderShort(t)
	t.Parallel()
	plugin, err := islands()
	if err != nil {
		t.Fatal(err)
	}

	readme, err := os.ReadFile("../README.md")
	if err != nil {
		t.Fatal(err)
	}
	command := regexp.MustCompile(`(?m)^(go test [^#\n]*-plugin=)\./mybackend([^#\n]*)`).FindSubmatch(readme)
	if command == nil {
		t.Fatal("the README has no command that tests ./mybackend")
	}

	beforePlugin, afterPlugin := string(command[1]), string(command[2])
	out := execShell(t, "..", beforePlugin+plugin+afterPlugin+" -variant good -run 'TestConformance/^(describe|format)$/^(complete|newer)'")
	wantOutput(t, out, "PARTIAL: plugin islands", "NOT COVERED: format/newer", "not covered: format/newer")
}
