package cli

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/internal/platform"
	"github.com/anarchon-go/anarchon/storekit"
)

// isPath reports whether the value of -plugin is a path and not a plugin's name.
func isPath(named string) bool {
	return named == "." || named == ".." || platform.HasSeparator(named)
}

// pluginAtPath returns the executable for a path, which it builds first if the path is a directory.
func pluginAtPath(ctx context.Context, path string) (string, error) {
	if entries, err := os.ReadDir(path); err == nil {
		isGoFile := func(e os.DirEntry) bool { return filepath.Ext(e.Name()) == ".go" }
		if !slices.ContainsFunc(entries, isGoFile) {
			return "", Usagef("plugin %s: the directory has no Go files; give a directory with a plugin's main package, or a built plugin", path)
		}
		return buildDirectory(ctx, path)
	}

	path = platform.Executable(path)
	if why := WhyNotExecutable(path); why != "" {
		return "", Usagef("plugin %s: %s", path, why)
	}
	return path, nil
}

// buildDirectory builds the main package in dir into the user's cache directory. Like the
// conformance suite, it runs go build without flags and honors go.work, so that the executable has
// the hash that the plugin's certificate records.
func buildDirectory(ctx context.Context, dir string) (string, error) {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("cannot find a cache directory to build in: %w", err)
	}

	key := sha256.Sum256([]byte(abs))
	into := filepath.Join(cache, "anarchon", fmt.Sprintf("directory-%x", key[:8]))
	if err := os.MkdirAll(into, 0o700); err != nil {
		return "", err
	}
	file := filepath.Join(into, platform.Executable(storekit.BinaryPrefix+filepath.Base(abs)))

	fmt.Fprintf(os.Stderr, "building %s …\n", dir)
	cmd := exec.CommandContext(ctx, "go", "build", "-o", file, ".")
	cmd.Dir = abs
	// With GOTMPDIR on the same file system, the executable is moved into place atomically.
	cmd.Env = append(cmd.Environ(), "GOTMPDIR="+into)

	out, err := cmd.CombinedOutput()
	switch {
	case ctx.Err() != nil:
		return "", fmt.Errorf("interrupted while building %s", dir)
	case err != nil:
		return "", Usagef("plugin %s: go build failed (%w); fix the build, or give a built plugin\n%s", dir, err, strings.TrimSpace(string(out)))
	case WhyNotExecutable(file) != "":
		return "", Usagef("plugin %s: go build produced no executable; the directory must contain a package main", dir)
	}
	return file, nil
}
