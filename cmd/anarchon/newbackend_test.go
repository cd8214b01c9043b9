package main

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/plugincmd"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// "ok" would suggest that the backend conforms.
func TestNewBackendFailsWithoutItsEngine(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: builds a test program")
	}
	tier.Nightly(t, "compiles the suite again")

	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}

	t.Chdir(t.TempDir())
	code, _, errs := runCommand(t, "new-backend", "-claim-only", "cache", "-anarchon", root)
	wantExitCode(t, code, cli.ExitOK, errs)

	test := exec.CommandContext(t.Context(), "go", "test", "-C", "cache", "-vet=off")
	test.Env = append(os.Environ(), "CI=", "DOCKER_HOST=unix://"+filepath.Join(t.TempDir(), "none.sock"))
	out, err := test.CombinedOutput()
	if err == nil {
		t.Errorf("go test passed, want a failure:\n%s", out)
	}
	wantText(t, string(out), "no container engine answers")
}

func TestNewBackend(t *testing.T) {
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}

	t.Chdir(t.TempDir())
	command := func(args ...string) (code int, out string) {
		var b bytes.Buffer
		code = cli.Run(t.Context(), rootCommand(), append([]string{"new-backend"}, args...), &b, &b)
		return code, b.String()
	}

	// The default template, with a checkout, needs no download.
	code, out := command("mysql", "-anarchon", root)
	if code != cli.ExitOK {
		t.Fatalf("exit code %d, want success: %s", code, out)
	}
	wantText(t, out, "go test")
	wantNoText(t, out, "go get")
	for file, want := range map[string]string{
		"main.go":             `Name: "mysql"`,
		"go.mod":              "module example.org/mysql\n",
		"go.sum":              "modernc.org/sqlite",
		"conformance.yaml":    "variants:",
		"conformance_test.go": "conformance.Run",
	} {
		text, err := os.ReadFile("mysql/" + file)
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s, %v: want it to contain %s\n%s", file, err, want, text)
		}
		if file != "go.sum" && strings.Contains(string(text), plugincmd.ExampleBackend) {
			t.Errorf("%s still names the example, %s:\n%s", file, plugincmd.ExampleBackend, text)
		}
	}
	if text, _ := os.ReadFile("mysql/go.mod"); !strings.Contains(string(text), root) {
		t.Errorf("go.mod does not name the checkout:\n%s", text)
	}

	// Without a checkout, the user must fetch a release.
	code, out = command("etcd")
	wantExitCode(t, code, cli.ExitOK, out)
	wantText(t, out, "go get")

	// The template for compare-and-set stores.
	code, out = command("-cells", "docs", "-anarchon", root)
	wantExitCode(t, code, cli.ExitOK, out)
	wantText(t, out, "MongoDB")
	for file, want := range map[string]string{
		"main.go":          `Name: "docs"`,
		"go.mod":           "mongo-driver",
		"go.sum":           "mongo-driver",
		"conformance.yaml": "image: mongo:8.3\n",
	} {
		if text, err := os.ReadFile("docs/" + file); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("with -cells, %s, %v: want it to contain %s\n%s", file, err, want, text)
		}
	}
	if text, err := os.ReadFile("docs/conformance.yaml"); err != nil || !strings.Contains(string(text), "  # disk: ") {
		t.Errorf("with -cells, %v: want the setting disk commented out, because its image is not public\n%s", err, text)
	}

	// The claim-only template, which is also compiled.
	if code, out := command("-claim-only", "cache", "-anarchon", root); code != cli.ExitOK || !strings.Contains(out, "Redis") {
		t.Fatalf("with -claim-only, exit code %d; want success and Redis: %s", code, out)
	}
	if out := mustRun(t, "cache", nil, "go", "run", ".", "describe"); !strings.Contains(out, `"cache"`) {
		t.Errorf("the claim-only backend does not have its name: %s", out)
	}

	for _, test := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{"mysql"}, cli.ExitFailed, "already exists"},
		{[]string{"My SQL"}, cli.ExitUsage, "lower case"},
		{[]string{"../x"}, cli.ExitUsage, "lower case"},
		{[]string{"other", "-cells", "-claim-only"}, cli.ExitUsage, "give one"},
		{[]string{}, cli.ExitUsage, "name"},
		{[]string{"other", "-anarchon", "mysql"}, cli.ExitUsage, "checkout"},
	} {
		if code, out := command(test.args...); code != test.code || !strings.Contains(out, test.want) {
			t.Errorf("%q: exit code %d, want %d with %q: %s", test.args, code, test.code, test.want, out)
		}
	}
	if _, err := os.Stat("other"); err == nil {
		t.Error("a refused command left a folder")
	}
}
