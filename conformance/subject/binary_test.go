package subject

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A plugin is linked when it has changed, and not for every run.
func TestBuildLinksWhatChanged(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "go.mod", "module m\n")
	write(t, dir, "watch", "#!/bin/sh\ncase \"$1 $2\" in */link\\ -o) echo >>"+dir+"/links;; esac\nexec \"$@\"\n")
	t.Setenv("GOFLAGS", "-toolexec="+filepath.Join(dir, "watch"))
	for _, word := range []string{"one", "one", "two"} {
		write(t, dir, "main.go", "package main\nfunc main() { print(`"+word+"`) }\n")
		binary, err := Build(t.Context(), dir, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		if said, err := exec.CommandContext(t.Context(), binary).CombinedOutput(); err != nil || string(said) != word {
			t.Fatalf("it says %q, error %v; want %q", said, err, word)
		}
	}
	if links, err := os.ReadFile(filepath.Join(dir, "links")); strings.Count(string(links), "\n") != 2 {
		t.Errorf("two programs were linked %d times, error %v", len(links), err)
	}
}
