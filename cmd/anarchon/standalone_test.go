package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// runAlone runs a program outside the checkout, with no Go and no other program in reach.
func runAlone(t *testing.T, program string, args ...string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir, cmd.Env = t.TempDir(), []string{"PATH="}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// TestStandaloneFile checks what the anarchon file can do without anarchon-kit beside it.
func TestStandaloneFile(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the command twice")
	}
	// The driver itself rejects this url, without opening a connection.
	setupRun := []string{"store", "setup", "postgres", "-run", "-config", "url=postgres://127.0.0.1:1/db?hostaddr=127.0.0.1"}

	t.Run("default build", func(t *testing.T) {
		program, err := anarchon()
		if err != nil {
			t.Fatal(err)
		}
		for plugin, want := range map[string]string{"postgres": `CREATE SCHEMA "anarchon"`, "mysql": "CREATE TABLE IF NOT EXISTS `anarchon`"} {
			if out, err := runAlone(t, program, "store", "setup", plugin, "-role", "app"); err != nil || !strings.Contains(out, want) {
				t.Errorf("store setup %s: %v; want %q in:\n%s", plugin, err, want, out)
			}
		}
		if out, err := runAlone(t, program, setupRun...); err == nil || !strings.Contains(out, "-tags kit") {
			t.Errorf("store setup -run: %v; want the build tag to be named in:\n%s", err, out)
		}
	})
	t.Run("tag kit", func(t *testing.T) {
		program := filepath.Join(t.TempDir(), "anarchon")
		must(t, ".", nil, "go", "build", "-tags", "kit", "-ldflags=-w", "-o", program, ".")
		if out, _ := runAlone(t, program, setupRun...); !strings.Contains(out, "libpq's parameter hostaddr") {
			t.Errorf("store setup -run did not reach the driver:\n%s", out)
		}
		for _, command := range []string{"conform", "scenarios"} {
			if out, err := runAlone(t, program, command, "-help"); err != nil || !strings.Contains(out, "--seed") {
				t.Errorf("%s -help: %v\n%s", command, err, out)
			}
		}
	})
}

// TestDefaultBuildHasNoDrivers protects the start time of "go run ./cmd/anarchon demo".
func TestDefaultBuildHasNoDrivers(t *testing.T) {
	for pkg := range strings.FieldsSeq(must(t, ".", nil, "go", "list", "-deps", ".")) {
		for _, heavy := range []string{"/anarchon/plugins/", "jackc/pgx", "go-sql-driver", "testcontainers"} {
			if strings.Contains(pkg, heavy) {
				t.Errorf("the default build imports %s", pkg)
			}
		}
	}
}
