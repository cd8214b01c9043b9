package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/plugincmd"
)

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

	if code, out := command("mysql", "-anarchon", root); code != 0 || !strings.Contains(out, "go test") || strings.Contains(out, "go get") {
		t.Fatalf("exit code %d: %s", code, out)
	}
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

	if code, out := command("etcd"); code != 0 || !strings.Contains(out, "go get") {
		t.Errorf("without a checkout, exit code %d: %s", code, out)
	}

	if code, out := command("-cells", "docs", "-anarchon", root); code != 0 || !strings.Contains(out, "MongoDB") {
		t.Errorf("with -cells, exit code %d: %s", code, out)
	}
	for file, want := range map[string]string{
		"main.go":          `Name: "docs"`,
		"go.mod":           "mongo-driver",
		"go.sum":           "mongo-driver",
		"conformance.yaml": "image: mongo:8.0\n",
	} {
		if text, err := os.ReadFile("docs/" + file); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("with -cells, %s, %v: want it to contain %s\n%s", file, err, want, text)
		}
	}
	if text, err := os.ReadFile("docs/conformance.yaml"); err != nil || !strings.Contains(string(text), "  # disk: ") {
		t.Errorf("with -cells, %v: want the setting disk commented out, because its image is not public\n%s", err, text)
	}

	if code, out := command("-claim-only", "cache", "-anarchon", root); code != 0 || !strings.Contains(out, "Redis") {
		t.Fatalf("with -claim-only, exit code %d: %s", code, out)
	}
	if out := mustRun(t, "cache", nil, "go", "run", ".", "describe"); !strings.Contains(out, `"cache"`) {
		t.Errorf("the claim-only backend does not have its name: %s", out)
	}

	for _, test := range []struct {
		args []string
		code int
		say  string
	}{
		{[]string{"mysql"}, 1, "already exists"},
		{[]string{"My SQL"}, 2, "lower case"},
		{[]string{"../x"}, 2, "lower case"},
		{[]string{"other", "-cells", "-claim-only"}, 2, "give one"},
		{[]string{}, 2, "name"},
		{[]string{"other", "-anarchon", "mysql"}, 2, "checkout"},
	} {
		if code, out := command(test.args...); code != test.code || !strings.Contains(out, test.say) {
			t.Errorf("%q: exit code %d, want %d with %q: %s", test.args, code, test.code, test.say, out)
		}
	}
	if _, err := os.Stat("other"); err == nil {
		t.Error("a refused command left a folder")
	}
}
