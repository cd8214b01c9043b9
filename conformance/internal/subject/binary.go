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

	"github.com/anarchon-go/anarchon/internal/base/platform"
)

// A ChoiceError reports that the requested plugin or variant does not exist.
type ChoiceError struct{ text string }

func (e *ChoiceError) Error() string { return e.text }

func choiceError(format string, args ...any) error {
	return &ChoiceError{fmt.Sprintf(format, args...)}
}

// Find returns the absolute path of a plugin's directory or binary. Because go test runs in the
// package's directory, Find resolves a relative path first against the directory in which the go
// command was invoked, and then against the working directory and its parents up to the module
// root. If the plugin is not found, the error is a [ChoiceError] that lists every path tried.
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
	return "", choiceError("plugin %s not found; tried\n%s\ngive a directory with a plugin's main package, or a built plugin",
		path, strings.Join(tried, "\n"))
}

func candidates(path string) []string {
	if filepath.IsAbs(path) {
		return []string{filepath.Clean(path)}
	}
	if path == "." && isFile(SettingsFile) { // a plugin's own test, wherever go test was started
		return dirsUpToModuleRoot()
	}

	var list []string
	for _, base := range append(goCommandDir(), dirsUpToModuleRoot()...) {
		if p := filepath.Join(base, path); !slices.Contains(list, p) {
			list = append(list, p)
		}
	}
	return list
}

// goCommandDir returns the working directory of the parent process if that process is the go
// command. It returns nil otherwise, and on systems without /proc.
func goCommandDir() []string {
	exe, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", os.Getppid()))
	dir, err := os.Readlink(fmt.Sprintf("/proc/%d/cwd", os.Getppid()))
	if err != nil || filepath.Base(exe) != "go" {
		return nil
	}
	return []string{dir}
}

// dirsUpToModuleRoot returns the working directory and, inside a module, its parents up to the
// module root.
func dirsUpToModuleRoot() (dirs []string) {
	dir, err := os.Getwd()
	if err != nil {
		return nil
	}

	for ; !slices.Contains(dirs, dir); dir = filepath.Dir(dir) {
		dirs = append(dirs, dir)
		if isFile(filepath.Join(dir, "go.mod")) {
			return dirs
		}
	}
	return dirs[:1]
}

func isFile(path string) bool {
	st, err := os.Stat(path)
	return err == nil && st.Mode().IsRegular()
}

// Out returns the absolute path of an output file or directory. A relative path is resolved against
// the directory in which the go command was invoked, or else the module root.
func Out(path string) (string, error) {
	bases := append(dirsUpToModuleRoot(), goCommandDir()...)
	if filepath.IsAbs(path) || len(bases) == 0 {
		return filepath.Abs(path)
	}
	return filepath.Join(bases[len(bases)-1], path), nil // the last base is the preferred one
}

// Build compiles the main package in dir into the directory into, and returns the binary's path.
// The binary is identical to the one that go build produces in dir. The error includes the
// compiler's output.
func Build(ctx context.Context, dir, into string) (string, error) {
	name := platform.Executable("anarchon-plugin-" + filepath.Base(dir))
	binary, err := filepath.Abs(filepath.Join(into, name))
	if err != nil {
		return "", err
	}

	// go build skips linking if the output file is up to date, so start from a copy of the previous
	// build.
	last := cachedBinaryPath(ctx, dir)
	copyProgram(last, binary)

	cmd := exec.CommandContext(ctx, "go", "build", "-o", binary, ".")
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	switch {
	case ctx.Err() != nil:
		return "", fmt.Errorf("go build in %s was interrupted: %w\n%s", dir, context.Cause(ctx), out)
	case err != nil:
		return "", fmt.Errorf("go build in %s: %w\n%s", dir, err, bytes.TrimRight(out, "\n"))
	}
	if st, err := os.Stat(binary); err != nil || !platform.MayExecute(st.Mode()) {
		return "", fmt.Errorf("go build in %s produced no executable; the directory must contain a package main", dir)
	}

	copyProgram(binary, last)
	return binary, nil
}

// cachedBinaryPath returns where the user's cache directory keeps the latest build of the package
// in dir, or "" if that cannot be determined.
func cachedBinaryPath(ctx context.Context, dir string) string {
	cache, noCache := os.UserCacheDir()
	pkg, err := exec.CommandContext(ctx, "go", "list", "-C", dir, "-find", ".").Output()
	if noCache != nil || err != nil {
		return ""
	}
	return filepath.Join(cache, "anarchon", "judged", url.PathEscape(string(bytes.TrimSpace(pkg))))
}

// copyProgram copies an executable atomically. It ignores errors, because a missing copy only costs
// link time.
func copyProgram(from, to string) {
	program, err := os.ReadFile(from)
	if err != nil || to == "" {
		return
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return
	}

	part := to + "." + rand.Text()
	err = os.WriteFile(part, program, 0o755)
	if err == nil {
		err = os.Rename(part, to)
	}
	if err != nil {
		os.Remove(part)
	}
}
