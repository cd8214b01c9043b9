package subject

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// A ChoiceError says that what was asked for, a plugin or a variant of it, is not there.
type ChoiceError struct{ text string }

func (e *ChoiceError) Error() string { return e.text }

func choiceError(format string, args ...any) error {
	return &ChoiceError{fmt.Sprintf(format, args...)}
}

// Find returns the absolute path of a plugin's directory or binary. A relative
// path is looked for where the command was typed and then in the directories
// above the working directory, up to the module's root: go test runs a test in
// its package's directory. The error is a [ChoiceError] that lists every path tried.
func Find(path string) (string, error) {
	if path == "" {
		return "", errors.New("the plugin's path is empty; give a directory with a plugin's main package, or a built plugin")
	}
	var tried []string
	for _, p := range candidates(path) {
		_, err := os.Stat(p)
		if err == nil {
			return p, nil
		}
		tried = append(tried, "\t"+err.Error())
	}
	return "", choiceError("plugin %s not found; tried\n%s\ngive a directory with a plugin's main package, or a built plugin", path, strings.Join(tried, "\n"))
}

func candidates(path string) []string {
	if filepath.IsAbs(path) {
		return []string{filepath.Clean(path)}
	}
	var list []string
	for _, base := range append(whereTyped(), upToModule()...) {
		if p := filepath.Join(base, path); !slices.Contains(list, p) {
			list = append(list, p)
		}
	}
	return list
}

// whereTyped is the directory in which the go command runs, if this is a test
// that it started and the system tells.
func whereTyped() []string {
	exe, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", os.Getppid()))
	dir, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", os.Getppid()))
	if err != nil || filepath.Base(exe) != "go" {
		return nil
	}
	return []string{dir}
}

// upToModule is the working directory, and within a module those above it up to its root.
func upToModule() (dirs []string) {
	dir, err := os.Getwd()
	if err != nil {
		return nil
	}
	for ; !slices.Contains(dirs, dir); dir = filepath.Dir(dir) {
		if dirs = append(dirs, dir); isFile(filepath.Join(dir, "go.mod")) {
			return dirs
		}
	}
	return dirs[:1]
}

func isFile(path string) bool {
	st, err := os.Stat(path)
	return err == nil && st.Mode().IsRegular()
}

// Out returns the absolute path of a file or directory that a run shall write:
// a relative one counts from where the command was typed, or else from the
// module's root.
func Out(path string) (string, error) {
	bases := append(upToModule(), whereTyped()...)
	if filepath.IsAbs(path) || len(bases) == 0 {
		return filepath.Abs(path)
	}
	return filepath.Join(bases[len(bases)-1], path), nil
}

// Build compiles the main package in dir and returns the binary's path, inside
// into. It is the file that go build makes there. The error holds what the compiler said.
func Build(ctx context.Context, dir, into string) (string, error) {
	binary, err := filepath.Abs(filepath.Join(into, "anarchon-plugin-"+filepath.Base(dir)))
	if err != nil {
		return "", err
	}
	// go build links unless it finds a program that is current, so it is shown the last one.
	last := lastBuilt(ctx, dir)
	copyProgram(last, binary)
	cmd := exec.CommandContext(ctx, "go", "build", "-o", binary, ".")
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	switch {
	case ctx.Err() != nil:
		return "", fmt.Errorf("go build in %s was cut off: %w\n%s", dir, context.Cause(ctx), out)
	case err != nil:
		return "", fmt.Errorf("go build in %s: %w\n%s", dir, err, bytes.TrimRight(out, "\n"))
	}
	if st, err := os.Stat(binary); err != nil || st.Mode()&0o111 == 0 {
		return "", fmt.Errorf("go build in %s made no program; the directory must hold a package main", dir)
	}
	copyProgram(binary, last)
	return binary, nil
}

// lastBuilt is where the user's cache keeps one program of the package in dir; "" if nowhere.
func lastBuilt(ctx context.Context, dir string) string {
	cache, noCache := os.UserCacheDir()
	pkg, err := exec.CommandContext(ctx, "go", "list", "-C", dir, "-find", ".").Output()
	if noCache != nil || err != nil {
		return ""
	}
	return filepath.Join(cache, "anarchon", "judged", url.PathEscape(string(bytes.TrimSpace(pkg))))
}

// copyProgram copies all or nothing. Nothing only costs the time to link.
func copyProgram(from, to string) {
	program, err := os.ReadFile(from)
	if err != nil || to == "" || os.MkdirAll(filepath.Dir(to), 0o700) != nil {
		return
	}
	part := to + "." + rand.Text()
	if os.WriteFile(part, program, 0o755) != nil || os.Rename(part, to) != nil {
		os.Remove(part)
	}
}
