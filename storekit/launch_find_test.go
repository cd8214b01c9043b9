package storekit

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/stores/storeurl"
)

// script writes an executable file.
func script(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFindByName(t *testing.T) {
	root := t.TempDir()
	inDir := script(t, filepath.Join(root, "dir", "anarchon-plugin-one"), "x")
	bare := script(t, filepath.Join(root, "dir", "two"), "x")
	inEnv := script(t, filepath.Join(root, "env", "anarchon-plugin-three"), "x")
	onPath := script(t, filepath.Join(root, "path", "anarchon-plugin-four"), "x")
	script(t, filepath.Join(root, "env", "anarchon-plugin-one"), "shadowed by dir")
	if err := os.MkdirAll(filepath.Join(root, "dir", "five"), 0o755); err != nil {
		t.Fatal(err)
	}
	five := script(t, filepath.Join(root, "env", "five"), "x")
	t.Setenv(envDirs, filepath.Join(root, "env"))
	t.Setenv("PATH", filepath.Join(root, "path")+string(filepath.ListSeparator)+".")
	t.Chdir(filepath.Join(root, "path"))

	dirs := []string{filepath.Join(root, "missing"), filepath.Join(root, "dir")}
	for _, c := range []struct {
		plugin Plugin
		want   string
	}{
		{Plugin{Name: "one", Dirs: dirs}, inDir},
		{Plugin{Name: "two", Dirs: dirs}, bare},
		{Plugin{Path: "two", Dirs: dirs}, bare},
		{Plugin{Name: "three", Dirs: dirs}, inEnv},
		{Plugin{Name: "four", SearchPATH: true}, onPath},
		{Plugin{Name: "five", Dirs: dirs}, five}, // a directory with the plugin's name is skipped
		{Plugin{Path: "./anarchon-plugin-four"}, onPath},
		{Plugin{Name: "x", Path: inDir}, inDir},
	} {
		got, err := findPluginFile(c.plugin)
		if err != nil || got != c.want {
			t.Errorf("find(%+v) = %q, %v; want %q", c.plugin, got, err, c.want)
		}
	}

	_, err := findPluginFile(Plugin{Name: "four", Dirs: dirs})
	if err == nil {
		t.Fatal("found in PATH without SearchPATH")
	}
	for _, want := range []string{
		filepath.Join(root, "missing", "anarchon-plugin-four"),
		filepath.Join(root, "dir", "four"),
		filepath.Join(root, "env", "anarchon-plugin-four"),
		"SearchPATH is off", "$ANARCHON_PLUGIN_DIR",
	} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("the error does not contain %q:\n%v", want, err)
		}
	}
}

func TestFindRefuses(t *testing.T) {
	dir := t.TempDir()
	plain := filepath.Join(dir, "plain")
	if err := os.WriteFile(plain, nil, 0o644); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		plugin Plugin
		want   string
	}{
		{Plugin{}, "neither Name nor Path"},
		{Plugin{Path: filepath.Join(dir, "nowhere")}, "nowhere: file does not exist"},
		{Plugin{Path: dir}, "is a directory"},
		{Plugin{Path: plain}, "is not executable (chmod +x)"},
		{Plugin{Path: plain + "/below"}, "not a directory"},
		{Plugin{Path: os.DevNull}, "is not a regular file"},
	} {
		_, err := Open(t.Context(), c.plugin)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("Open(%+v): %v; want an error with %q", c.plugin, err, c.want)
		}
	}
}

func TestConfigFromFiles(t *testing.T) {
	dir := t.TempDir()
	secret := filepath.Join(dir, "secret")
	os.WriteFile(secret, []byte("hunter2\n"), 0o600)
	for in, want := range map[string]string{
		"plain": "plain", "@@at": "@at", "@" + secret: "hunter2", "": "",
	} {
		if got, _, err := storeurl.ReadOption("url", in); err != nil || got != want {
			t.Errorf("ReadOption(%q) = %q, %v; want %q", in, got, err, want)
		}
	}

	if _, _, err := storeurl.ReadOption("url", "@"+filepath.Join(dir, "missing")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("missing file: %v", err)
	}
	if _, _, err := storeurl.ReadOption("url", "@"); err == nil {
		t.Error("\"@\" without a file name was accepted")
	}

	big := filepath.Join(dir, "big")
	os.WriteFile(big, make([]byte, storeurl.MaxFileSize+1), 0o600)
	if _, _, err := storeurl.ReadOption("url", "@"+big); err == nil || !strings.Contains(err.Error(), "longer than") {
		t.Errorf("a file that is too long: %v", err)
	}

	p := Plugin{Path: script(t, filepath.Join(dir, "p"), "x"), Config: map[string]any{"password": "@" + dir + "/missing"}}
	if _, err := Open(t.Context(), p); err == nil || !strings.Contains(err.Error(), `option "password"`) {
		t.Errorf("Open with a missing file: %v", err)
	}
}

func TestSearchSkipsEmptyEntryAndUnrelatedProgram(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, content := range map[string]string{"redis": "anarchon.store.v1", "mysql": "a client"} {
		if err := os.WriteFile(name, []byte(content), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	for _, c := range []struct {
		dirs, name string
		want       bool
	}{
		{".", "redis", true},
		{string(filepath.ListSeparator) + "missing", "redis", false},
		{".", "mysql", false},
	} {
		t.Setenv(envDirs, c.dirs)
		_, err := findPluginFile(Plugin{Path: c.name})
		if got := err == nil; got != c.want {
			t.Errorf("%s is found in %q: %t, want %t", c.name, c.dirs, got, c.want)
		}
	}
}
