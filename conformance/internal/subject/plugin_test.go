package subject

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func write(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFind(t *testing.T) {
	root := t.TempDir()
	write(t, root, "go.mod", "module m\n")
	plugin := write(t, root, "plugins/p/main.go", "package main\n")
	dir := filepath.Dir(plugin)
	below := filepath.Join(root, "a", "b")
	if err := os.MkdirAll(below, 0o755); err != nil {
		t.Fatal(err)
	}

	t.Chdir(below)
	for _, path := range []string{"plugins/p", "./plugins/p", "../../plugins/p", dir, dir + "/"} {
		if got, err := Find(path); err != nil || got != dir {
			t.Errorf("%s: %s, %v; want %s", path, got, err, dir)
		}
	}

	_, err := Find("plugins/q")
	if err == nil {
		t.Fatal("Find succeeded for a missing plugin")
	}
	for _, tried := range []string{"plugins/q", "a/plugins/q", "a/b/plugins/q"} {
		if !strings.Contains(err.Error(), filepath.Join(root, tried)+":") {
			t.Errorf("the error does not list the path %s:\n%v", tried, err)
		}
	}
	if strings.Contains(err.Error(), filepath.Join(filepath.Dir(root), "plugins/q")) {
		t.Errorf("Find searched above the module root:\n%v", err)
	}

	if _, err := Find(""); err == nil {
		t.Error("Find succeeded for an empty path")
	}
	if _, err := Find("/no/such/plugin"); err == nil || strings.Count(err.Error(), "\n") != 2 {
		t.Errorf("Find returned %v; want an error that lists the absolute path once", err)
	}
}

func TestOut(t *testing.T) {
	root := t.TempDir()
	write(t, root, "go.mod", "module m\n")
	t.Chdir(root)

	got, err := Out("report")
	want := filepath.Join(root, "report")
	if dirs := goCommandDir(); len(dirs) > 0 { // the directory in which go test was started takes precedence
		want = filepath.Join(dirs[0], "report")
	}
	if err != nil || got != want {
		t.Errorf("%s, %v; want %s", got, err, want)
	}

	if got, err := Out("/abs"); err != nil || got != "/abs" {
		t.Errorf("Out(/abs) = %s, %v; want /abs", got, err)
	}
}

func TestBuildErrors(t *testing.T) {
	for name, tc := range map[string]struct{ source, want string }{
		"does not compile": {"package main\n\nfunc main() { undefinedThing() }\n", "undefined: undefinedThing"},
		"no main package":  {"package lib\n", "must contain a package main"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			write(t, dir, "go.mod", "module m\n\ngo 1.27\n")
			write(t, dir, "x.go", tc.source)
			_, err := Build(t.Context(), dir, t.TempDir())
			if err == nil || !strings.Contains(err.Error(), tc.want) || !strings.Contains(err.Error(), dir) {
				t.Errorf("error %v; want one with %q and the directory", err, tc.want)
			}
		})
	}
}

func TestBuildIsCancelled(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Nanosecond)
	defer cancel()
	dir := t.TempDir()
	write(t, dir, "go.mod", "module m\n")
	write(t, dir, "x.go", "package main\n\nfunc main() {}\n")
	if _, err := Build(ctx, dir, t.TempDir()); err == nil || !strings.Contains(err.Error(), "interrupted") {
		t.Errorf("Build returned %v; want an error that reports the interruption", err)
	}
}

// Loading a program that is not a plugin fails with the program's output and leaves no files
// behind.
func TestLoadRejectsNonPlugin(t *testing.T) {
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	dir := t.TempDir()
	write(t, dir, "go.mod", "module m\n\ngo 1.27\n")
	write(t, dir, "x.go", "package main\n\nfunc main() { println(\"i am no plugin\") }\n")

	_, err := Load(t.Context(), Options{Path: dir})
	if err == nil || !strings.Contains(err.Error(), "no plugin") {
		t.Errorf("Load returned %v; want an error with the program's output", err)
	}

	left, _ := filepath.Glob(filepath.Join(tmp, "conformance*"))
	if len(left) != 0 {
		t.Errorf("Load left temporary files behind: %q", left)
	}
}

// A plugin that is not written in Go is run without a build.
func TestLoadRunsTheProgram(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, SettingsFile, "program: run.sh\nvariants: {default: {}}")
	write(t, dir, "run.sh", "#!/bin/sh\necho i am a script >&2\n")
	if err := os.Chmod(filepath.Join(dir, "run.sh"), 0o700); err != nil {
		t.Fatal(err)
	}

	if _, err := Load(t.Context(), Options{Path: dir}); err == nil || !strings.Contains(err.Error(), "i am a script") {
		t.Errorf("Load returned %v; want an error with the script's output", err)
	}
}

func TestLoadRefusesUnknownVariant(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, SettingsFile, "variants: {a: {}, b: {}}")
	for _, name := range []string{"", "c"} {
		if _, err := Load(t.Context(), Options{Path: dir, Variant: name}); err == nil || !strings.Contains(err.Error(), `known are a, b`) {
			t.Errorf("variant %q: Load returned %v; want an error that lists the known variants", name, err)
		}
	}
}
