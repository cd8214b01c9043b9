package hosttest

import (
	"debug/elf"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/stores/pluginfile"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

// Every plugin builds without cgo into a static executable, so it runs in an empty container and
// with any libc.
//
// A dependency written in C would break this, and is detected by having no Go files without cgo.
// The builds themselves run only with -full, because they take minutes of CPU time with a cold
// cache.
func TestStaticBuilds(t *testing.T) {
	mains, err := filepath.Glob("../../plugins/*/main.go")
	if err != nil || len(mains) < 2 {
		t.Fatalf("plugins: %q, %v", mains, err)
	}

	var packages, names []string
	for _, m := range mains {
		name := filepath.Base(filepath.Dir(m))
		packages = append(packages, "./plugins/"+name)
		names = append(names, name)
	}

	args := append([]string{"list", "-deps", "-f", "{{.ImportPath}}"}, packages...)
	list := exec.CommandContext(t.Context(), "go", args...)
	list.Dir = "../.."
	list.Env = append(os.Environ(), "CGO_ENABLED=0")
	var stderr strings.Builder
	list.Stderr = &stderr
	if out, err := list.Output(); err != nil || !strings.Contains(string(out), "plugins/redis") {
		t.Fatalf("without cgo: %v\n%s%s", err, &stderr, out)
	}

	if *full {
		buildStatic(t, packages, names)
	}
}

func buildStatic(t *testing.T, packages, names []string) {
	t.Helper()
	for i, name := range names {
		path := proc.Program{Package: packages[i], Flags: []string{"-C", "../.."}, Env: []string{"CGO_ENABLED=0"}}.Build(t, name)

		if runtime.GOOS == "linux" {
			f, err := elf.Open(path)
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			for _, p := range f.Progs {
				if p.Type == elf.PT_INTERP {
					t.Errorf("%s needs a dynamic loader", name)
				}
			}
		}

		out, err := exec.CommandContext(t.Context(), path, "--version").CombinedOutput()
		if err != nil || !strings.HasPrefix(string(out), pluginfile.Prefix+name) {
			t.Errorf("%s --version: %q, %v", name, out, err)
		}
	}
}
