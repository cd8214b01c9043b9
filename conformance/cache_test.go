package conformance

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

func TestChangedBackendIsTestedAgain(t *testing.T) {
	kitTest(t)
	skipUnderShort(t)
	tier.Nightly(t, "it builds a backend and its test in another module")
	t.Parallel()

	repository, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	read := func(name string) string {
		b, err := os.ReadFile(filepath.Join(repository, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}

	dir := t.TempDir()
	write := func(name, text string) {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		// go test caches nothing if the test opened a file that is less than 2 s old.
		if err := os.Chtimes(path, time.Time{}, time.Now().Add(-time.Hour)); err != nil {
			t.Fatal(err)
		}
	}

	const module = "github.com/anarchon-go/anarchon"
	goMod := strings.Replace(read("go.mod"), "module "+module, "module backend", 1)
	write("go.mod", goMod+"\nrequire "+module+" v0.0.0\nreplace "+module+" => "+strconv.Quote(repository)+"\n")
	write("go.sum", read("go.sum"))
	write("conformance_test.go", `package main

import (
	"testing"

	"`+module+`/conformance"
)

func TestConformance(t *testing.T) {
	conformance.Run(t, conformance.Options{Plugin: "."})
}
`)
	write("conformance.yaml", "variants:\n  default:\n    kind: lease\n    config: {path: \"${tmp}/store.db\"}\n")
	backend := read("plugins/sqlite/main.go")
	write("main.go", backend)

	goTest := func() string {
		return execShell(t, dir, "GOFLAGS= GOWORK=off go test -vet=off -run TestConformance/describe/complete ./...")
	}
	wantOutput(t, goTest(), "ok  \tbackend")
	wantOutput(t, goTest(), "(cached)")

	// The test binary stays the same, because the linker drops main.
	write("main.go", strings.Replace(backend, "func main() {", `func main() { panic("broken backend");`, 1))
	wantOutput(t, goTest(), "FAIL\tbackend")
}
