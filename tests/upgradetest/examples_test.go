package upgradetest

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
)

// skippedExampleTests need promtool or the manual, or build an image. They check files of the
// example, not the example's use of this module.
const skippedExampleTests = "^(TestAlertsFire|TestDashboardQueriesParse|TestImage|TestImageOnArm|TestMetricsReferenceIsComplete)$"

// TestExamples compiles the released examples with the current packages and runs their
// tests, as a user who copied an example does after an upgrade.
//
// It does not run in parallel with the other tests of this package, because the backend template
// runs the conformance suite, which has deadlines. The examples do run in parallel,
// because each suite mostly waits for the memory window.
func TestExamples(t *testing.T) {
	examples := filepath.Join(previous.dir(t), "examples")
	for _, example := range must(os.ReadDir(examples))(t) {
		source := filepath.Join(examples, example.Name())
		if goFiles, _ := filepath.Glob(filepath.Join(source, "*.go")); len(goFiles) == 0 {
			continue
		}

		t.Run(example.Name(), func(t *testing.T) {
			t.Parallel()
			if try(t, current.dir(t), "git", "diff", "--quiet", previous.name, "--", "examples/"+example.Name()).code == 0 {
				t.Log("the example is unchanged, so its own tests cover it")
				return
			}

			dir := copyExample(t, previous, source)
			run(t, dir, "go", "list", "-export", "./...") // compiles without linking
			if example.Name() == "mongodb" {
				return // mybackend runs the same suite, without a server
			}

			if example.Name() == "claimonly" || example.Name() == "singlefile" { // their tests fail without the server
				containers.NeedImage(t, redisImage)
			}

			runExampleTests(t, dir)
		})
	}
}

// runExampleTests runs go test. An inconclusive result of the conformance suite makes this
// test inconclusive instead of failing it.
func runExampleTests(t *testing.T, dir string) {
	records := filepath.Join(t.TempDir(), "inconclusive")
	writeFile(t, records, "")
	run(t, dir, "env", inconclusive.FileVariable+"="+records, "go", "test", "-count=1", "-vet=off", "-skip", skippedExampleTests, "./...")

	for line := range strings.Lines(readFile(t, records)) {
		var r inconclusive.Record
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		if !r.Retried {
			inconclusive.Errorf(t, "%s: %s", r.Test, r.Reason)
		}
	}
}

// notInTemplate matches a line of an example that anarchon new-backend does not give to a user.
var notInTemplate = regexp.MustCompile(`(?m)^.*// not in the template\n`)

// copyExample copies an example into a new module that depends on the working tree. The
// module has the current requirements, as it would after go get and go mod tidy.
func copyExample(t *testing.T, release *version, source string) string {
	dir := filepath.Join(t.TempDir(), filepath.Base(source))
	root := current.dir(t)
	if err := os.CopyFS(dir, os.DirFS(source)); err != nil {
		t.Fatal(err)
	}

	for _, test := range must(filepath.Glob(filepath.Join(dir, "*_test.go")))(t) {
		code := notInTemplate.ReplaceAllString(readFile(t, test), "")
		writeFile(t, test, code)
		if strings.Contains(code, `"`+module+"/internal/") { // another module cannot import it
			if err := os.Remove(test); err != nil {
				t.Fatal(err)
			}
		}
	}

	requirements := root
	if name := filepath.Base(source); name == "telemetry" || name == "mongodb" { // the root module lacks their requirements
		requirements = filepath.Join(root, "examples", name)
	}
	writeFile(t, filepath.Join(dir, "go.mod"), readFile(t, filepath.Join(requirements, "go.mod")))
	sums := readFile(t, filepath.Join(requirements, "go.sum")) + readFile(t, filepath.Join(release.dir(t), "go.sum"))
	writeFile(t, filepath.Join(dir, "go.sum"), sums)
	run(t, dir, "go", "mod", "edit", "-module=example.org/"+filepath.Base(source), "-require="+module+"@v0.0.0", "-replace="+module+"="+root)

	imports := run(t, dir, "go", "list", "-e", "-f", "{{.Imports}} {{.TestImports}} {{.XTestImports}}", "./...")
	if strings.Contains(imports, "github.com/mattn/go-sqlite3") {
		needCgo(t)
	}
	removeTestsWithoutHelpers(t, dir)
	return dir
}

// undefinedHelper matches the compiler's error for a name of the example's own package, which a
// change to this module cannot cause. The error for a missing name of another package has a dot.
var undefinedHelper = regexp.MustCompile(`(?m)^\./(\w+_test\.go):\d+:\d+: undefined: \w+$`)

// removeTestsWithoutHelpers removes the test files that use a helper from a removed test file.
func removeTestsWithoutHelpers(t *testing.T, dir string) {
	for {
		match := undefinedHelper.FindStringSubmatch(try(t, dir, "go", "list", "-test", "-export", ".").stderr)
		if match == nil {
			return
		}

		t.Logf("removing a test file: %s", match[0])
		if err := os.Remove(filepath.Join(dir, match[1])); err != nil {
			t.Fatal(err)
		}
	}
}

// TestPythonExample checks that the current host can use the released Python backend.
func TestPythonExample(t *testing.T) {
	t.Parallel()
	plugin := filepath.Join(previous.dir(t), "examples", "python-backend", "plugin.py")
	if r := try(t, ".", "env", plugin, "describe"); r.code != 0 {
		skipOrFail(t, fmt.Errorf("the Python backend needs python3 with grpcio and protobuf: %s", strings.TrimSpace(r.stderr)))
	}
	checkUpgrade(t, plugin, plugin, map[string]any{"path": filepath.Join(t.TempDir(), "jobs.db")}, true)
}
