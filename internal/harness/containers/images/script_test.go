//go:build unix

package images

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A clone holds scripts/images.sh, the folder of the image db, and the engine of testdata/docker.
type clone struct {
	t    *testing.T
	root string
}

func newClone(t *testing.T, hasRegistry bool) clone {
	t.Helper()
	if _, err := exec.LookPath("bash"); err != nil {
		t.Skip("scripts/images.sh needs bash")
	}

	c := clone{t: t, root: t.TempDir()}
	c.write("scripts/images.sh", readFile(t, "../../../../scripts/images.sh"))
	c.write("scripts/require.sh", "#!/bin/sh\n")
	c.write("bin/go", "#!/bin/sh\n")
	c.write("bin/docker", readFile(t, "testdata/docker"))
	c.write("conformance/images/db/Dockerfile", dockerfile)
	c.write("names/anarchon+debian:sid", "base")
	c.write("log", "")
	if hasRegistry {
		c.write("registry", "")
	}
	return c
}

const dockerfile = "# official: db:1\n# base: sid\n"

func readFile(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func (c clone) read(path string) string { return readFile(c.t, filepath.Join(c.root, path)) }

func (c clone) write(path, text string) {
	c.t.Helper()
	path = filepath.Join(c.root, path)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		c.t.Fatal(err)
	}
}

// run runs the script for the image db.
func (c clone) run(env ...string) (string, error) {
	cmd := exec.Command("bash", "scripts/images.sh", "db")
	cmd.Dir = c.root
	cmd.Env = append(os.Environ(), "ENGINE="+c.root, "PATH="+c.root+"/bin:"+os.Getenv("PATH"))
	cmd.Env = append(cmd.Env, env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (c clone) mustRun(env ...string) {
	c.t.Helper()
	if out, err := c.run(env...); err != nil {
		c.t.Fatalf("images.sh: %v\n%s", err, out)
	}
}

// wantCalls checks how many calls of the engine start with prefix.
func (c clone) wantCalls(prefix string, want int) {
	c.t.Helper()
	log := c.read("log")
	if got := strings.Count("\n"+log, "\n"+prefix); got != want {
		c.t.Errorf("%d calls start with %q, want %d:\n%s", got, prefix, want, log)
	}
}

// A second run starts and ends between two steps of the first.
func TestScriptRunsConcurrently(t *testing.T) {
	for _, tc := range []struct {
		before      string
		hasRegistry bool
		wantBuilds  int
	}{
		{before: "pull -q db:1", hasRegistry: true},
		{before: "tag db:1", hasRegistry: true},
		{before: "rmi db:1", hasRegistry: true},
		{before: "build", wantBuilds: 2},
		{before: "tag anarchon/db:source", wantBuilds: 1},
	} {
		t.Run(tc.before, func(t *testing.T) {
			c := newClone(t, tc.hasRegistry)

			// The second run also removes db:1, as it does if it started before the first one pulled.
			c.mustRun("BEFORE="+tc.before, "HOOK=bash scripts/images.sh db; touch done; rm -f names/db:1")
			c.read("done")
			c.read("names/anarchon+db:local")
			c.wantCalls("build", tc.wantBuilds)
			c.wantCalls("rmi anarchon/", 0) // the other run may be starting a container
		})
	}
}

func TestScriptKeepsImageOfInterruptedRun(t *testing.T) {
	c := newClone(t, false)
	if out, err := c.run("BEFORE=tag", "HOOK=kill -9 $PPID $$"); err == nil {
		t.Fatalf("the first run was not interrupted:\n%s", out)
	}

	c.mustRun()
	c.read("names/anarchon+db:local")
	c.wantCalls("build", 1)
}

func TestScriptReplacesOutdatedImage(t *testing.T) {
	c := newClone(t, false)
	c.mustRun()
	old := c.read("names/anarchon+db:local")

	// The interrupted run leaves the new image beside the old one, which still has the name.
	c.write("conformance/images/db/Dockerfile", dockerfile+"# changed\n")
	if out, err := c.run("BEFORE=tag", "HOOK=kill -9 $PPID $$"); err == nil {
		t.Fatalf("the run was not interrupted:\n%s", out)
	}

	c.mustRun()
	if got := c.read("names/anarchon+db:local"); got == old {
		t.Errorf("anarchon/db:local is still %s", old)
	}
	c.wantCalls("rmi anarchon/db:source-", 1)
	c.wantCalls("rmi anarchon/db:local", 0)
}

func TestScriptNeverPullsBelowAnarchon(t *testing.T) {
	c := newClone(t, true)
	if out, err := c.run("ANARCHON_IMAGE_DB=anarchon/other:1"); err == nil {
		t.Errorf("the script succeeded without the image:\n%s", out)
	}
	c.wantCalls("pull -q anarchon/", 0)
}
