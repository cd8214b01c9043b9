package storekit

import (
	"encoding/json"
	"os"
	"path/filepath"
	"syscall"
)

// workDir preserves the meaning of relative paths when the service changes its working directory
// after Open. Otherwise a restart would turn "sqlite:jobs.db" into a second store.
//
// A plugin process starts in the directory of Open, which covers every path of every plugin. That
// is impossible for an in-process backend, and after a deploy has deleted the directory, so the host
// also resolves the options that it knows to be paths. readSettings has resolved each "@FILE".
type workDir struct {
	path      string // the working directory at the time of Open; empty if unknown
	storeFile string // the file that SQLite's relative path first led to; empty if there is none
}

// credentialFileOptions are the options of the bundled plugins that name a file to read.
var credentialFileOptions = []string{
	"caFile", "certFile", "keyFile",
	"sslRootCert", "sslCert", "sslKey",
	"credsFile", "nkeySeedFile",
}

// currentWorkDir records the working directory of this process.
func currentWorkDir() workDir {
	path, _ := syscall.Getwd() // os.Getwd can return a symlink, which a deploy may change
	return workDir{path: path}
}

// processDir returns the directory in which to start a plugin process. If the directory of Open can
// no longer be entered, it returns "", which selects the service's current directory.
func (w *workDir) processDir() string {
	// The dot makes Stat require the permission to enter the directory.
	if _, err := os.Stat(w.path + string(filepath.Separator) + "."); err != nil {
		return ""
	}
	return w.path
}

// recordStoreFile records the file that the SQLite plugin has opened, unless it is already known.
// It follows symlinks, as the plugin does, because a release's directory often links to shared data.
// A file that does not exist yet is not recorded, so it can still follow os.Chdir in an in-process backend.
func (w *workDir) recordStoreFile(info Info, config settings) {
	if info.Name != "sqlite" || w.storeFile != "" {
		return
	}
	if file, ok := w.findFile(config.options()["path"]); ok {
		w.storeFile, _ = filepath.EvalSymlinks(file)
	}
}

// resolvePaths returns config with absolute paths where the backend might resolve a relative path
// differently than at the time of Open.
func (w *workDir) resolvePaths(config settings, inProcess bool) settings {
	options := config.options()
	if _, ok := relativePath(options["path"]); ok && w.storeFile != "" {
		config = config.withString("path", w.storeFile)
	}

	if inProcess || w.processDir() == "" {
		for _, name := range credentialFileOptions {
			// Symlinks are kept, because replacing one is a common way to rotate a certificate.
			if file, ok := w.findFile(options[name]); ok {
				config = config.withString(name, file)
			}
		}
	}
	return config
}

// findFile returns the absolute path for an option's value, if the value is the relative path of an
// existing regular file. Any other value, such as libpq's "system", is left to the backend.
func (w *workDir) findFile(value json.RawMessage) (string, bool) {
	name, ok := relativePath(value)
	if !ok || w.path == "" {
		return "", false
	}

	file := filepath.Join(w.path, name)
	info, err := os.Stat(file)
	return file, err == nil && info.Mode().IsRegular()
}

// relativePath decodes an option's value, and reports whether it is a relative path.
func relativePath(value json.RawMessage) (string, bool) {
	var name string
	_ = json.Unmarshal(value, &name) // name stays empty unless the value is a string
	return name, name != "" && !filepath.IsAbs(name)
}
