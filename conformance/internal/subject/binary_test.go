package subject

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// Build links a plugin only when its source has changed.
func TestBuildLinksWhatChanged(t *testing.T) {
	ownCache(t)
	dir := t.TempDir()
	write(t, dir, "go.mod", "module m\n")

	// The script wraps every tool of the go command, and adds a line to the file "links" for each link.
	write(t, dir, "watch", "#!/bin/sh\ncase \"$1 $2\" in */link\\ -o) echo >>"+dir+"/links;; esac\nexec \"$@\"\n")
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -toolexec="+filepath.Join(dir, "watch"))

	for _, word := range []string{"one", "one", "two"} {
		write(t, dir, "main.go", "package main\nfunc main() { print(`"+word+"`) }\n")
		binary, err := Build(t.Context(), dir, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		if output, err := exec.CommandContext(t.Context(), binary).CombinedOutput(); err != nil || string(output) != word {
			t.Fatalf("the program printed %q, error %v; want %q", output, err, word)
		}
	}

	if links, err := os.ReadFile(filepath.Join(dir, "links")); strings.Count(string(links), "\n") != 2 {
		t.Errorf("two versions of the program were linked %d times, error %v; want 2", len(links), err)
	}

	write(t, dir, "main.go", "package lib\n")
	if _, err := Build(t.Context(), dir, t.TempDir()); err == nil {
		t.Error("Build returned the cached binary for a package that no longer builds a program")
	}
}

// The hash in a certificate must match the output of go build, because users distribute and pin
// that file.
func TestBuildMakesWhatGoBuildDoes(t *testing.T) {
	ownCache(t)
	dir := filepath.Join(t.TempDir(), "my plugin")
	into := t.TempDir()
	write(t, dir, "go.mod", "module same\n")
	write(t, dir, "main.go", "package main\nfunc main() {}\n")

	theirs := filepath.Join(into, "theirs")
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-C", dir, "-o", theirs).CombinedOutput(); err != nil {
		t.Fatalf("go build: %v: %s", err, out)
	}

	want, _ := os.ReadFile(theirs)
	for range 2 { // first linked, then cached
		ours, err := Build(t.Context(), dir, t.TempDir())
		if got, _ := os.ReadFile(ours); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("the binary has %d bytes, error %v; want the %d of go build", len(got), err, len(want))
		}
	}
}

// ownCache gives the test its own user cache directory, but keeps the go command's build cache.
func ownCache(t *testing.T) {
	cache, err := exec.CommandContext(t.Context(), "go", "env", "GOCACHE").Output()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOCACHE", strings.TrimSpace(string(cache)))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
}
