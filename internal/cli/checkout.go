package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/mod/modfile"

	"github.com/anarchon-go/anarchon/internal/base/version"
)

// ModuleRoot returns the root of anarchon's own module at or above the working directory, or "" if
// it is elsewhere. It ignores another user's checkout, because callers build and run its code.
func ModuleRoot() (string, error) {
	root, _, err := findCheckout()
	return root, err
}

// describeIgnoredCheckout returns a last line for the error about a missing program, or "" if
// ModuleRoot ignores no checkout.
func describeIgnoredCheckout() string {
	_, ignored, _ := findCheckout()
	if ignored == "" {
		return ""
	}
	return fmt.Sprintf("\nthe checkout in %q is ignored because another user owns it; "+
		"if you trust its code, run \"make build\" there and use its bin/anarchon", ignored)
}

// findCheckout returns the nearest trusted checkout, and an untrusted checkout that it has passed on
// the way. Either may be "".
func findCheckout() (root, ignored string, err error) {
	start, err := os.Getwd()
	if err != nil {
		return "", "", fmt.Errorf("cannot determine the working directory: %w", err)
	}

	for _, dir := range pathAndParents(start) {
		found, err := isCheckout(dir)
		isTrusted := hasTrustedOwner(dir) || isBuiltFrom(dir)
		switch {
		case err != nil && isTrusted:
			return "", ignored, err
		case found && isTrusted:
			return dir, ignored, nil
		case found:
			ignored = dir
		}
	}
	return "", ignored, nil
}

// isCheckout reports whether dir has the go.mod of anarchon's module.
func isCheckout(dir string) (bool, error) {
	text, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return modfile.ModulePath(text) == version.Module, err
}

// isBuiltFrom reports whether this program was compiled from the checkout in dir. Only the path is
// known, so a checkout that has replaced the original counts too.
func isBuiltFrom(dir string) bool {
	_, thisFile, _, _ := runtime.Caller(0)
	if filepath.IsAbs(thisFile) {
		return isSameFile(dir, filepath.Join(filepath.Dir(thisFile), "../.."))
	}

	// -trimpath has removed the path, but go run without a version compiles the working directory's module.
	return isGoRun() && version.Installed() == "" && isSameFile(dir, ".")
}

// isGoRun reports whether this program is where go run puts it: in b001/exe of a work directory, or
// in HASH-d of the build cache.
func isGoRun() bool {
	const hashLength = 64
	self, _ := os.Executable()
	dir := filepath.Dir(self)

	hash, hasSuffix := strings.CutSuffix(filepath.Base(dir), "-d")
	isCached := hasSuffix && len(hash) == hashLength
	return isCached || strings.HasSuffix(dir, filepath.Join("b001", "exe"))
}

func isSameFile(a, b string) bool {
	infoA, _ := os.Stat(a)
	infoB, _ := os.Stat(b)
	return os.SameFile(infoA, infoB) // false for nil
}

// pathAndParents returns path and the directories above it, nearest first.
func pathAndParents(path string) []string {
	paths := []string{path}
	for path != filepath.Dir(path) {
		path = filepath.Dir(path)
		paths = append(paths, path)
	}
	return paths
}
