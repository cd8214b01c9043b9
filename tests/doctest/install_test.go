package doctest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// TestVendoredServiceNeedsNoClone follows the embedding guide for a service that imports every
// plugin. It then removes the clone, the module cache and the module proxy, as in a Docker build.
func TestVendoredServiceNeedsNoClone(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: builds a new module")
	}
	tier.Nightly(t, "compiles every driver again")

	repoRoot, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	clone := filepath.Join(t.TempDir(), "anarchon")
	if err := os.Symlink(repoRoot, clone); err != nil {
		t.Fatal(err)
	}

	service := t.TempDir()
	writeService(t, service)
	runScript(t, service, "go mod init example.org/service\n"+installCommands(t), "ANARCHON="+clone)
	if err := os.Remove(clone); err != nil {
		t.Fatal(err)
	}

	runScript(t, service, "go build", "GOPROXY=off", "GOMODCACHE="+t.TempDir(), "CGO_ENABLED=0")
}

// installCommands returns the guide's commands that vendor the library.
func installCommands(t *testing.T) string {
	const page = "docs/guides/embedding.md"
	text, err := os.ReadFile(at(page))
	if err != nil {
		t.Fatal(err)
	}

	for _, b := range parse(page, string(text)).blocks {
		if strings.Contains(b.text, "go mod edit") {
			return b.text
		}
	}
	t.Fatalf(`%s has no code block with "go mod edit"`, page)
	return ""
}

// writeService copies the quickstart into dir, and adds imports of the other packages for services.
func writeService(t *testing.T, dir string) {
	if err := os.CopyFS(dir, os.DirFS(at("examples/quickstart"))); err != nil {
		t.Fatal(err)
	}

	embeds, err := filepath.Glob(at("plugins/*/embed"))
	if err != nil {
		t.Fatal(err)
	}
	packages := []string{"status", "telemetry"}
	for _, path := range embeds {
		packages = append(packages, "plugins/"+filepath.Base(filepath.Dir(path))+"/embed")
	}

	source := []byte("package main\n")
	for _, name := range packages {
		source = fmt.Appendf(source, "import _ %q\n", "github.com/anarchon-go/anarchon/"+name)
	}
	if err := os.WriteFile(filepath.Join(dir, "imports.go"), source, 0o600); err != nil {
		t.Fatal(err)
	}
}

func runScript(t *testing.T, dir, script string, env ...string) {
	t.Helper()

	cmd := exec.CommandContext(t.Context(), "bash", "-euc", script)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "GOWORK=off")
	cmd.Env = append(cmd.Env, env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}
