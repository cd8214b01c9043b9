package storekit

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/internal/base/platform"
	"github.com/anarchon-go/anarchon/internal/base/version"
	"github.com/anarchon-go/anarchon/internal/stores/pluginfile"
	"github.com/anarchon-go/anarchon/internal/stores/storeurl"
)

// findPluginFile returns the absolute path of the plugin's executable. The error lists every path
// that was tried and suggests a remedy.
func findPluginFile(p Plugin) (string, error) {
	target := p.target()
	switch {
	case target == "":
		return "", errors.New("URL is empty, and neither Name nor Path is set; " +
			"set URL to the store's URL, Name to a plugin's name, as \"sqlite\", Path to its file, or InProcess; " +
			describeEmbedded())
	case platform.HasSeparator(target):
		path, err := filepath.Abs(platform.Executable(target))
		if err != nil {
			return "", err
		}
		return path, checkExecutable(path)
	}

	isPinned := p.SHA256 != "" // the checksum already keeps any other program from starting
	var tried []string
	for _, dir := range searchDirs(p) {
		isConfigured := slices.Contains(configuredDirs(p), dir)
		for _, file := range []string{pluginfile.Prefix + target, target} {
			path, err := filepath.Abs(filepath.Join(dir, platform.Executable(file)))
			if err != nil {
				return "", err
			}

			err = checkExecutable(path)
			if err == nil && !isPinned && pluginfile.IsUnrelated(path, isConfigured) {
				err = fmt.Errorf("%s: %w", path, pluginfile.ErrUnrelated)
			}
			if err == nil {
				return path, nil
			}
			if file == target && errors.Is(err, errDirectory) {
				continue // a directory that happens to have the name, as plugins/sqlite
			}
			tried = append(tried, "\t"+err.Error())
		}
	}

	howToEmbed := "call storekit.Embed first thing in main"
	if storeurl.IsBundled(target) {
		howToEmbed = fmt.Sprintf(`import _ "%s/plugins/%s/embed"`, version.Module, target)
	}
	remedy := "embed the plugin in this program (" + howToEmbed + "), " +
		"put it into one of these directories, or set Dirs, $" + envDirs + " or Path"
	if !p.SearchPATH {
		remedy += " (SearchPATH is off)"
	}
	remedy += "; " + describeEmbedded()
	return "", fmt.Errorf("not found; tried\n%s\n%s", strings.Join(tried, "\n"), remedy)
}

// configuredDirs returns the directories that the user has named for plugins.
func configuredDirs(p Plugin) []string {
	return slices.Concat(p.Dirs, pluginfile.SplitDirs(os.Getenv(envDirs)))
}

func searchDirs(p Plugin) []string {
	dirs := configuredDirs(p)
	if self, err := os.Executable(); err == nil {
		dirs = append(dirs, filepath.Dir(self))
	}

	if p.SearchPATH {
		for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
			if filepath.IsAbs(dir) { // an empty or relative entry depends on the working directory, which is unsafe
				dirs = append(dirs, dir)
			}
		}
	}
	return dirs
}

var errDirectory = errors.New("is a directory, not a program")

func checkExecutable(path string) error {
	st, err := os.Stat(path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("%s: %w", path, os.ErrNotExist)
	case err != nil:
		return err
	case st.IsDir():
		return fmt.Errorf("%s: %w; build it first (go build -o FILE %s) if it holds a plugin's source", path, errDirectory, path)
	case !st.Mode().IsRegular():
		return fmt.Errorf("%s: is not a regular file", path)
	case !platform.MayExecute(st.Mode()):
		return fmt.Errorf("%s: is not executable (chmod +x)", path)
	}
	return nil
}
