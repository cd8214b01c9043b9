package conformance

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A run in which many checks fail prints one screen, and ends with the first failure.
func TestFailedRunIsShortAndEndsWithTheFirstFailure(t *testing.T) {
	kitTest(t)
	t.Parallel()
	plugin, err := islands()
	if err != nil {
		t.Fatal(err)
	}

	out, exit := execPlain(t, "-plugin", plugin, "-variant", "good", "-seed", "5",
		"-test.run", "TestConformance/^(claim|kill)$/^(one-winner-takeover|finished|superseded|follows|holder)")
	var lines []string
	for line := range strings.Lines(out) {
		isProgress := strings.HasSuffix(line, " s\n") || strings.HasPrefix(line, "failure: ")
		if !isProgress {
			lines = append(lines, line)
		}
	}

	if exit != 1 || len(lines) > 28 || len(lines) < 3 {
		t.Fatalf("exit status %d and %d lines; want 1 and at most 28:\n%s", exit, len(lines), out)
	}
	for text, want := range map[string]int{
		"conformance: FAILED ":       1,
		"FAIL: plugin islands":       1,
		"because the run failed":     3, // the answers
		"also did not pass: ":        1,
		"--- FAIL: TestConformance/": maxFailedSubtests,
		"level=WARN":                 0,
	} {
		if got := strings.Count(out, text); got != want {
			t.Errorf("%q occurs %d times; want %d:\n%s", text, got, want, out)
		}
	}

	// The last lines give the cause of the first failure, and the command that repeats it.
	_, first, _ := strings.Cut(out, "conformance: FAILED "+filepath.Base(plugin)+"/good: ")
	first, _, _ = strings.Cut(first, ":")
	end := lines[len(lines)-4:] // the command follows "again:", and go test adds the line FAIL
	runFlag := "-run '^TestConformance$/^" + strings.Replace(first, "/", "$/^", 1) + "$'"
	if !strings.Contains(end[0], "likely cause: ") || !strings.Contains(end[2], runFlag) {
		t.Errorf("the output does not end with the cause and the command for %s:\n%s", first, out)
	}

	// The report has the details that the output omits.
	dir := temporaryReport.FindStringSubmatch(out)
	if dir == nil {
		t.Fatalf("the output names no report:\n%s", out)
	}
	details, err := os.ReadFile(filepath.Join(dir[1], "conformance.txt"))
	if err != nil {
		t.Fatal(err)
	}
	if strings.Count(string(details), "  calls: ") <= maxFailedSubtests {
		t.Errorf("the report lacks the calls of some failures:\n%s", details)
	}
}

func TestFailedBasicCheckEndsGoTest(t *testing.T) {
	kitTest(t)
	t.Parallel()
	plugin, err := islands()
	if err != nil {
		t.Fatal(err)
	}

	out, exit := execPlain(t, "-plugin", plugin, "-variant", "good", "-test.v")
	if exit != 1 {
		t.Errorf("exit status %d, want 1", exit)
	}
	wantOutput(t, out, "FAIL: plugin islands", " 1 failed, ", "checks were not run: the basic check ", "likely cause: ")
	if strings.Contains(out, "memory/age") {
		t.Errorf("the output lists a check after the failure:\n%s", out)
	}
}

// With -v, the verdict follows the list of subtests, and the suite's own tests are not listed.
func TestVerboseRunEndsWithTheVerdict(t *testing.T) {
	kitTest(t)
	t.Parallel()
	plugin, err := islands()
	if err != nil {
		t.Fatal(err)
	}
	afterSubtests := func(out string) string { return out[strings.LastIndex(out, "--- ")+1:] }

	out, _ := execSuite(t, "-plugin", plugin, "-variant", "good", "-test.v", "-test.run", "TestConformance/describe/complete$")
	wantOutput(t, afterSubtests(out), "\nfencing: not shown, because not all checks ran\nPARTIAL: plugin islands")

	out, _ = execSuite(t, "-plugin", plugin, "-variant", "panic", "-test.v", "-test.run", "TestConformance/claim/running$")
	wantOutput(t, afterSubtests(out), "\nFAIL: plugin islands", "\natomicity: not shown, because the run failed\n",
		"/panic: claim/running: ", "in a bad mood", "again:\n")

	out, _ = execSuite(t, "-plugin", "no/such", "-test.v")
	if n := strings.Count(out, "=== RUN"); n != 1 {
		t.Errorf("%d tests ran; want only TestConformance:\n%s", n, out)
	}
}

func TestWithoutKills(t *testing.T) {
	kitTest(t)
	const killed = `level=WARN msg="plugin is down; restarting" error="the plugin ended (signal: killed)"` + "\n"
	const crashed = `level=WARN msg="plugin is down; restarting" error="the plugin ended (exit status 2)"` + "\n"
	if got := withoutKills(killed + crashed + killed); got != crashed {
		t.Errorf("got %q; want %q", got, crashed)
	}
}
