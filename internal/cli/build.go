package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/internal/version"
	"github.com/anarchon-go/anarchon/storekit"
)

// Plugin returns the file of the plugin that a user named: a path, or a name. One that is not
// found where storekit looks is built from the command's own source.
func Plugin(ctx context.Context, named string) (string, error) {
	if strings.ContainsRune(named, filepath.Separator) {
		if why := Unfit(named); why != "" {
			return "", Usagef("plugin %s: %s", named, why)
		}
		return named, nil
	}
	if file, err := PluginFile(named); err == nil {
		return file, nil
	}
	from, err := findSource(ctx)
	if err != nil {
		return "", err
	}
	if known := from.plugins(); !slices.Contains(known, named) {
		return PluginFile(named, known...)
	}
	return build(ctx, from, storekit.BinaryPrefix+named, "plugins/"+named)
}

// PluginSource returns the folder with the source of the plugin that a user named, which has its
// variants beside it, where the command's own source has it, and else the file of the built
// plugin. A path is left as it is.
func PluginSource(ctx context.Context, named string) (string, error) {
	if strings.ContainsRune(named, filepath.Separator) {
		return named, nil
	}
	from, err := findSource(ctx)
	if err != nil {
		return "", err
	}
	if known := from.plugins(); !slices.Contains(known, named) {
		return PluginFile(named, known...)
	}
	return filepath.Join(from.root, "plugins", named), nil
}

// Program returns another program of the command: a built one beside it, or one built from
// the command's own source, the folder.
func Program(ctx context.Context, name, folder string) (string, error) {
	file, tried := inPlaces(name)
	if file != "" {
		theirs, ok := version.Fits(file)
		if ok {
			return file, nil
		}
		tried = []string{fmt.Sprintf("\t%s: it is of version %s, and this is %s", file, theirs, version.String())}
	}
	from, err := findSource(ctx)
	if err != nil {
		return "", err
	}
	if from == nil {
		return "", fmt.Errorf("this command needs the program %s, which comes with anarchon; looked for\n%s\nput the one of this version beside anarchon, or run inside a checkout of anarchon, where it is built", name, strings.Join(tried, "\n"))
	}
	return build(ctx, from, name, folder)
}

// source is where the command's own source is.
type source struct {
	root    string
	version string // of the module, whose source never changes; "": a checkout
	cache   string // the directory for what is built from it
}

// plugins are the names of all that the source has, if there is one.
func (s *source) plugins() (names []string) {
	if s == nil {
		return nil
	}
	found, _ := fs.Glob(os.DirFS(s.root), "plugins/*/main.go")
	for _, f := range found {
		names = append(names, filepath.Base(filepath.Dir(f)))
	}
	return names
}

// findSource finds the checkout in which the user works or, for a command that go install has
// made from a version of the module, that version, which is in Go's module cache. It returns
// nil if there is neither, or no Go.
func findSource(ctx context.Context) (*source, error) {
	if _, err := exec.LookPath("go"); err != nil {
		return nil, nil
	}
	root, err := ModuleRoot()
	if err != nil {
		return nil, err
	}
	from := &source{root: root}
	key := version.Installed()
	switch {
	case root != "":
		h := fnv.New64a()
		h.Write([]byte(root))
		key = fmt.Sprintf("checkout-%x", h.Sum64())
	case key == "":
		return nil, nil
	default:
		from.version = key
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, fmt.Errorf("there is no place to build what belongs to the command: %w", err)
	}
	from.cache = filepath.Join(cache, "anarchon", key, runtime.GOOS+"-"+runtime.GOARCH)
	if err := os.MkdirAll(from.cache, 0o700); err != nil || from.version == "" {
		return from, err
	}
	// With a go.mod of its own the go command reads none above, which may be broken.
	if err := os.WriteFile(filepath.Join(from.cache, "go.mod"), []byte("module anarchon.invalid/cache\n"), 0o600); err != nil {
		return nil, err
	}
	from.root, err = moduleDir(ctx, from.cache, version.Module+"@"+key)
	return from, err
}

// noWorkspace lets the go command build our source as it is: a go.work above it may not list
// it.
const noWorkspace = "GOWORK=off"

// moduleDir returns the directory of a module in Go's cache, where it is put if need be.
func moduleDir(ctx context.Context, dir, module string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", "mod", "download", "-json", module)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), noWorkspace)
	out, err := cmd.Output()
	var found struct{ Dir, Error string }
	if bad := json.Unmarshal(out, &found); bad == nil && found.Error != "" {
		return "", fmt.Errorf("the source of %s: %s", module, found.Error)
	}
	if err != nil {
		return "", fmt.Errorf("the source of %s: go mod download: %w", module, err)
	}
	return found.Dir, nil
}

// buildFlags are additional flags of the go command, by folder. The demo waits for the SQLite
// plugin, and the pure Go library without optimization compiles much faster than the C library.
// Only the command's own calls use this build.
var buildFlags = map[string][]string{
	"plugins/sqlite": {"-tags=anarchon_modernc", "-gcflags=modernc.org/...=-N -l -dwarf=false"},
}

// build builds the folder's program into the cache, where it stays. Of a version it is made as
// go install makes it, so that it knows its version.
func build(ctx context.Context, from *source, name, folder string) (string, error) {
	file := filepath.Join(from.cache, name)
	if from.version == "" {
		return file, goBuild(ctx, from, file, folder)
	}
	if Unfit(file) == "" {
		return file, nil
	}
	bin, err := os.MkdirTemp(from.cache, "bin-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(bin)
	args := slices.Concat([]string{"install"}, buildFlags[folder], []string{version.Module + "/" + folder + "@" + from.version})
	if err := run(ctx, name, bin, []string{"GOBIN=" + bin}, args...); err != nil {
		return "", err
	}
	return file, os.Rename(filepath.Join(bin, filepath.Base(folder)), file)
}

// goBuild builds the folder's program; go build leaves one that is current as it is.
func goBuild(ctx context.Context, from *source, file, folder string) error {
	args := slices.Concat([]string{"build"}, buildFlags[folder], []string{"-o", file, "./" + folder})
	// With this GOTMPDIR the file comes there whole, by one rename.
	return run(ctx, filepath.Base(file), from.root, []string{"GOTMPDIR=" + filepath.Dir(file)}, args...)
}

// run lets the go command build what is named.
func run(ctx context.Context, name, dir string, env []string, args ...string) error {
	fmt.Fprintf(os.Stderr, "building %s …\n", name)
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = dir
	// A compiler that collects its garbage less often takes a quarter less time for SQLite. The
	// user's own GOGC comes later, and holds.
	cmd.Env = slices.Concat([]string{"GOGC=400"}, os.Environ(), []string{noWorkspace, "GOOS=" + runtime.GOOS, "GOARCH=" + runtime.GOARCH}, env)
	if out, err := cmd.CombinedOutput(); ctx.Err() != nil {
		return fmt.Errorf("stopped while %s was built", name)
	} else if err != nil {
		return fmt.Errorf("%s does not build (%w); if a C compiler fails, set CGO_ENABLED=0:\n%s", name, err, bytes.TrimSpace(out))
	}
	return nil
}
