package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
)

// runAlone puts the anarchon file into an empty directory, runs it there with no Go and no
// other program in reach, and checks that it succeeds and prints want.
func runAlone(t *testing.T, want string, args ...string) {
	t.Helper()
	built, err := anarchon()
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	program := filepath.Join(dir, filepath.Base(built))
	// A link avoids ETXTBSY, which executing a freshly written file can cause in parallel tests.
	if err := os.Link(built, program); err != nil {
		t.Fatal(err)
	}

	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	cmd.Env = []string{"PATH="}
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
		t.Fatalf("anarchon %q: %v; want %q in:\n%s", args, err, want, out)
	}
}

// TestStandaloneFile checks that store setup works without anarchon-kit.
func TestStandaloneFile(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the command")
	}

	t.Run("print", func(t *testing.T) {
		runAlone(t, `CREATE SCHEMA "anarchon"`, "store", "setup", "postgres", "-role", "app")
		runAlone(t, "CREATE TABLE IF NOT EXISTS `anarchon`", "store", "setup", "mysql", "-role", "app")
	})

	t.Run("run", func(t *testing.T) {
		db := containertest.Start(t, containertest.Postgres("secret"))
		url := "postgres://postgres:secret@" + db.Addr() + "/postgres"
		runAlone(t, `Schema "jobs" is set up`, "store", "setup", "postgres", "-run", "-config", "url="+url, "-config", "schema=jobs")
		out, err := db.Exec(t.Context(), "psql", "postgres://postgres:secret@127.0.0.1/postgres", "-Atc", "SELECT key FROM jobs.meta")
		if err != nil || !strings.Contains(out, "revision") {
			t.Errorf("reading jobs.meta: %v; want the key revision in:\n%s", err, out)
		}
	})
}
