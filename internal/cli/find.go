package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/mod/modfile"

	"github.com/anarchon-go/anarchon/internal/nearest"
	"github.com/anarchon-go/anarchon/internal/version"
	"github.com/anarchon-go/anarchon/storekit"
)

// PluginFile returns the file of the built plugin of that name, where storekit looks for it
// too. Its error is in the words of the command line: storekit's own is for whoever writes a
// service. Known are more names that may have been meant.
func PluginFile(named string, known ...string) (string, error) {
	file, tried := inPlaces(storekit.BinaryPrefix+named, named)
	if file != "" {
		return file, nil
	}
	for _, d := range places() {
		files, _ := filepath.Glob(filepath.Join(d, storekit.BinaryPrefix+"*"))
		for _, f := range files {
			known = append(known, strings.TrimPrefix(filepath.Base(f), storekit.BinaryPrefix))
		}
	}
	if near := nearest.Word(named, known); near != "" && near != named {
		return "", Usagef("plugin %q is not found; did you mean %q?", named, near)
	}
	return "", Usagef("plugin %q is not found; looked for\n%s\n"+
		"give -plugin PATH (plugin and conform take PATH as their argument), put %s%s beside anarchon, "+
		"set $ANARCHON_PLUGIN_DIR to the directory where it is, or run inside a checkout of anarchon, where the plugin is built from its source",
		named, strings.Join(tried, "\n"), storekit.BinaryPrefix, named)
}

// places are the directories with the plugins, and whatever else belongs to the command.
func places() []string {
	dirs := filepath.SplitList(os.Getenv("ANARCHON_PLUGIN_DIR"))
	if self, err := os.Executable(); err == nil {
		dirs = append(dirs, filepath.Dir(self))
	}
	return dirs
}

// inPlaces returns the first fit file with one of the names, or "" and what was tried: the
// first name everywhere, the others where they are there and unfit.
func inPlaces(names ...string) (file string, tried []string) {
	for _, d := range places() {
		for i, name := range names {
			file, err := filepath.Abs(filepath.Join(d, name))
			if err != nil {
				tried = append(tried, "\t"+err.Error())
				continue
			}
			why := Unfit(file)
			if why == "" {
				return file, nil
			}
			if i == 0 || Exists(file) {
				tried = append(tried, "\t"+file+": "+why)
			}
		}
	}
	return "", tried
}

// Unfit says why a file can't be a program, "" if it can.
func Unfit(file string) string {
	info, err := os.Stat(file)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return "there is no such file"
	case err != nil:
		return err.Error()
	case !info.Mode().IsRegular():
		return "it is not a file"
	case info.Mode().Perm()&0o111 == 0:
		return "it is not executable (chmod +x)"
	}
	return ""
}

// Exists tells if there is something at the path.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// ModuleRoot returns the root of anarchon's own module at or above the working
// directory, or "" if it is elsewhere.
func ModuleRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", fmt.Errorf("the working directory can't be told: %w", err)
	}
	for {
		b, err := os.ReadFile(filepath.Join(dir, "go.mod"))
		if err == nil && modfile.ModulePath(b) == version.Module {
			return dir, nil
		}
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return "", err
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return "", nil
		}
		dir = parent
	}
}
