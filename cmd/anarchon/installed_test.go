package main

import (
	"archive/zip"
	"bufio"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/base/version"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// The command and the library work without a checkout. The test serves the working tree as a module
// version from its own proxy.
func TestInstalled(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: recompiles the module as a released version")
	}
	tier.Slow(t, "compiles the whole module again")
	t.Parallel()
	v, env := publish(t)

	t.Run("command", func(t *testing.T) {
		bin := t.TempDir()
		empty := t.TempDir()
		cache := t.TempDir()
		if err := os.WriteFile(filepath.Join(cache, "go.mod"), []byte("broken {"), 0o600); err != nil { // an unrelated, broken go.mod must be ignored
			t.Fatal(err)
		}

		env := append(env, "GOBIN="+bin, "XDG_CACHE_HOME="+cache, "ANARCHON_PLUGIN_DIR=")
		mustRun(t, empty, env, "go", "install", version.Module+"/cmd/anarchon@"+v)
		for _, c := range []struct{ args, want string }{
			{"--version", v},
			{"plugin info nats", "plugin protocol"}, // built on demand, like anarchon-kit
		} {
			if out := mustRun(t, empty, env, filepath.Join(bin, "anarchon"), strings.Fields(c.args)...); !strings.Contains(out, c.want) {
				t.Errorf("the output of anarchon %s does not contain %q:\n%s", c.args, c.want, out)
			}
		}

		misspelled := exec.Command(filepath.Join(bin, "anarchon"), "plugin", "info", "postgers")
		misspelled.Dir = empty
		misspelled.Env = env
		if out, err := misspelled.CombinedOutput(); err == nil || !strings.Contains(string(out), `did you mean "postgres"?`) {
			t.Errorf("misspelled name: %v, %s", err, out)
		}
	})

	t.Run("library", func(t *testing.T) {
		dir := t.TempDir()
		program, err := os.ReadFile("../../examples/quickstart/main.go")
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, "main.go"), program, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}

		mustRun(t, dir, env, "go", "mod", "init", "example.com/hello")
		mustRun(t, dir, env, "go", "get", version.Module+"@"+v)
		mustRun(t, dir, env, "go", "mod", "tidy")
		mustRun(t, dir, env, "go", "build", "-o", "hello", ".")
		runsUntil(t, exec.Command(filepath.Join(dir, "hello")), dir, env, "run of ")
	})
}

// runsUntil starts a program, waits until it prints want, and stops it.
func runsUntil(t *testing.T, cmd *exec.Cmd, dir string, env []string, want string) {
	t.Helper()
	var errs strings.Builder
	cmd.Dir = dir
	cmd.Env = env
	cmd.Stderr = &errs
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}

	defer time.AfterFunc(2*time.Minute, func() { _ = cmd.Process.Kill() }).Stop()
	found := false
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if !found && strings.Contains(lines.Text(), want) {
			found = true
			_ = cmd.Process.Signal(syscall.SIGINT)
		}
	}
	if err := cmd.Wait(); err != nil || !found {
		t.Errorf("printed %q: %t; exited with %v\n%s", want, found, err, &errs)
	}
}

// mustRun runs a program and returns its standard output.
func mustRun(t *testing.T, dir string, env []string, name string, args ...string) string {
	t.Helper()
	var errs strings.Builder
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = dir
	cmd.Env = env
	cmd.Stderr = &errs

	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("running %s %s: %v\n%s%s", filepath.Base(name), strings.Join(args, " "), err, out, &errs)
	}
	return string(out)
}

// publish publishes the working tree as a module version and returns the environment in which the
// go command finds it. The version is removed when the test ends.
func publish(t *testing.T) (v string, env []string) {
	t.Helper()
	var id [6]byte
	_, _ = rand.Read(id[:])
	v = "v0.0.0-" + time.Now().UTC().Format("20060102150405") + "-" + hex.EncodeToString(id[:])

	proxy := t.TempDir()
	at := filepath.Join(proxy, version.Module, "@v")
	if err := os.MkdirAll(at, 0o700); err != nil {
		t.Fatal(err)
	}

	mod, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	info := fmt.Appendf(nil, `{"Version":%q,"Time":%q}`, v, time.Now().UTC().Format(time.RFC3339))
	for name, text := range map[string][]byte{v + ".mod": mod, v + ".info": info, "list": []byte(v + "\n")} {
		if err := os.WriteFile(filepath.Join(at, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := zipModule(filepath.Join(at, v+".zip"), "../..", version.Module+"@"+v+"/"); err != nil {
		t.Fatal(err)
	}

	goEnv := func(name string) string { return strings.TrimSpace(mustRun(t, ".", nil, "go", "env", name)) }
	cache := goEnv("GOMODCACHE")
	t.Cleanup(func() {
		left, _ := filepath.Glob(filepath.Join(cache, "cache", "download", version.Module, "@v", v+".*"))
		for _, path := range append(left, filepath.Join(cache, version.Module+"@"+v)) {
			_ = os.RemoveAll(path)
		}
	})
	return v, append(os.Environ(),
		"GOCACHE="+goEnv("GOCACHE"), // keep the build cache even if the test changes the user cache directory
		"GOPROXY=file://"+filepath.ToSlash(proxy)+","+goEnv("GOPROXY"), "GONOSUMDB="+version.Module, "GOPRIVATE=", "GONOPROXY=none",
		"GOFLAGS="+strings.TrimSpace(goEnv("GOFLAGS")+" -modcacherw")) // so that the version can be removed
}

// zipModule writes a module zip as a proxy serves it, without nested modules.
func zipModule(file, root, prefix string) error {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	defer f.Close()

	z := zip.NewWriter(f)
	err = filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}

		if d.IsDir() {
			if rel == "." {
				return nil
			}
			_, statErr := os.Stat(filepath.Join(path, "go.mod"))
			isModule := statErr == nil
			isHidden := strings.HasPrefix(d.Name(), ".")
			isBuildOutput := rel == "bin" || rel == "dist" || rel == "report"
			if isHidden || isModule || isBuildOutput {
				return filepath.SkipDir
			}
			return nil
		}
		if !d.Type().IsRegular() {
			return nil
		}

		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		w, err := z.Create(prefix + filepath.ToSlash(rel))
		if err == nil {
			_, err = w.Write(text)
		}
		return err
	})
	if err != nil {
		return err
	}
	return z.Close()
}
