// Package upgradetest checks that a user of the previous release can deploy the current code, and
// that the data of every release still opens. The last line of the file RELEASES is the commit of the
// previous release. The lines above it are earlier releases, whose stored runs [TestStoredData] opens.
//
// Some tests build the programs of the previous release and run them beside the current programs.
// The others compare the current code with golden files; see [checkGolden].
// With -short, every test that builds a program is skipped, and plain go test builds no release.
package upgradetest

import (
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

const module = "github.com/anarchon-go/anarchon"

//go:embed RELEASES
var releaseList string

var (
	releases []*version // oldest first
	previous *version   // the last of releases
	current  *version   // the working tree
	temp     string     // a directory that is removed after the tests
)

func TestMain(m *testing.M) {
	_ = flag.Set("test.parallel", "8") // the tests mostly wait for leases to expire; -parallel overrides this
	flag.Parse()
	if *update {
		os.Setenv(tier.Variable, tier.All) // recording builds the programs of the previous release
	}

	var err error
	if temp, err = os.MkdirTemp("", "upgradetest"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}

	current = &version{name: "current", locate: sync.OnceValues(workingTree)}
	for commit := range strings.FieldsSeq(releaseList) {
		releases = append(releases, &version{
			name:   fmt.Sprintf("%.7s", commit),
			locate: sync.OnceValues(func() (string, error) { return extract(commit) }),
		})
	}

	previous = releases[len(releases)-1]

	status := m.Run()
	os.RemoveAll(temp)
	os.Exit(status)
}

// A version is the module's source at a release or in the working tree.
type version struct {
	name   string                 // the abbreviated commit hash, or "current"
	locate func() (string, error) // returns the root directory of the source
	builds sync.Map               // program name to the func() error that builds the program once
}

// skipOrFail ends a test that lacks a prerequisite. CI must have every prerequisite.
func skipOrFail(t *testing.T, reason error) {
	t.Helper()
	if os.Getenv("CI") == "true" {
		t.Fatal(reason)
	}
	t.Skip(reason)
}

func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: this test builds programs")
	}
}

// dir returns the root directory of the version's source.
func (v *version) dir(t *testing.T) string {
	t.Helper()
	skipIfShort(t)
	if v != current {
		tier.Slow(t, "compiles a release")
	}

	dir, err := v.locate()
	switch {
	case errors.Is(err, errNoCommit):
		skipOrFail(t, err)
	case err != nil:
		t.Fatal(err)
	}
	return dir
}

// plugins returns the names of the version's plugins.
func (v *version) plugins(t *testing.T) []string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(v.dir(t), "plugins", "*", "main.go"))
	if err != nil || len(found) == 0 {
		t.Fatalf("%s has no plugins: %v", v.name, err)
	}

	names := make([]string, len(found))
	for i, path := range found {
		names[i] = filepath.Base(filepath.Dir(path))
	}
	return names
}

var errNoCommit = errors.New("the release is not in this clone")

// extract returns a directory with the source of a commit. The directory is kept in the
// user's cache, because Go's build cache only recognizes packages that keep their path.
//
// If the module's path changes, the commits in RELEASES still import the former path, so the tests
// that combine their source with today's fail. Then add this command, with both paths, to the end of
// script, and delete the unpacked releases, which on Linux are in ~/.cache/anarchon/releases:
//
//	grep -rlF OLD . | grep -v -e .pb.go -e _pb2.py | xargs sed -i s,OLD,NEW,g
func extract(commit string) (string, error) {
	if out, err := exec.Command("git", "cat-file", "-e", commit+"^{commit}").CombinedOutput(); err != nil {
		return "", fmt.Errorf("%w; get it with: git fetch --depth=1 origin %s (%v: %s)", errNoCommit, commit, err, strings.TrimSpace(string(out)))
	}

	cache, err := os.UserCacheDir()
	parent := filepath.Join(cache, "anarchon", "releases")
	if err != nil || os.MkdirAll(parent, 0o700) != nil {
		parent = temp
	}
	dir := filepath.Join(parent, commit)
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}

	partial, err := os.MkdirTemp(parent, "partial")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(partial)

	const script = `git -C ../.. archive -o "$2/source.tar" "$1"; cd "$2"; tar -xf source.tar; rm source.tar`
	archive := exec.Command("sh", "-ec", script, "sh", commit, partial)
	if out, err := archive.CombinedOutput(); err != nil {
		return "", fmt.Errorf("git archive %s: %w\n%s", commit, err, out)
	}
	if err := os.Rename(partial, dir); err != nil && !errors.Is(err, fs.ErrExist) { // another test run may have been faster
		return "", err
	}
	return dir, nil
}

// workingTree returns the module's root. It reads every source file, because go test
// reuses a cached result unless a file that the test process itself read has changed.
func workingTree() (string, error) {
	root, err := filepath.Abs("../..")
	if err != nil {
		return "", err
	}

	return root, filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir():
			isExcluded := d.Name() == "bin" || strings.HasPrefix(d.Name(), ".")
			if path != root && isExcluded {
				return filepath.SkipDir
			}
			return nil
		}

		switch filepath.Ext(path) {
		case ".go", ".sql", ".lua", ".mod":
			_, err = os.ReadFile(path)
		}
		return err
	})
}
