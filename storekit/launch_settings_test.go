package storekit

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// wantPassword checks the value that the backend of c would use for a new connection.
func wantPassword(t *testing.T, c *Client, want string) {
	t.Helper()
	answer, err := c.Claim(t.Context(), claim("reveal the password"))
	if err != nil {
		t.Fatal(err)
	}
	if answer.Holder != want {
		t.Errorf("the plugin's password is %q, want %q", answer.Holder, want)
	}
}

// Kubernetes mounts a secret as a symlink through the symlink ..data, which an update replaces.
func TestEmptySecretIsFilledThroughSymlinks(t *testing.T) {
	dir := t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	publish := func(password string) {
		version := t.TempDir()
		must(os.WriteFile(filepath.Join(version, "password"), []byte(password), 0o600))
		must(os.Symlink(version, filepath.Join(dir, "..new")))
		must(os.Rename(filepath.Join(dir, "..new"), filepath.Join(dir, "..data")))
	}

	publish("")
	file := filepath.Join(dir, "password")
	must(os.Symlink("..data/password", file))
	c := open(t, testPlugin(t, "plugin", map[string]any{"password": "@" + file}))
	wantPassword(t, c, "")

	publish("hunter2")
	wantPassword(t, c, "hunter2")
}

// The shell passes a pipe for "@<(cat file)".
func TestPasswordFromPipe(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	fmt.Fprintln(w, "hunter2")
	w.Close()

	read, err := readSettings(map[string]any{"password": fmt.Sprint("@/dev/fd/", r.Fd())})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := string(read.withCurrentFiles(new(lastValues)).values), `{"password":"hunter2"}`; got != want {
		t.Errorf("the plugin receives %s, want %s", got, want)
	}
	if len(read.files) != 0 {
		t.Errorf("the plugin is told to read %v, want no file", read.files)
	}
}

// The name of a descriptor means another file in the plugin, even if the file is regular.
func TestValueFromDescriptorIsReadOnce(t *testing.T) {
	const url = "redis://:hunter2@a"
	file := filepath.Join(t.TempDir(), "url")
	if err := os.WriteFile(file, []byte(url+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	descriptor := func() string {
		f, err := os.Open(file)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { f.Close() })
		return fmt.Sprint("@/dev/fd/", f.Fd())
	}

	for name, p := range map[string]Plugin{
		"URL":    {InProcess: newFake, URL: descriptor()},
		"Config": {InProcess: newFake, Config: map[string]any{"url": descriptor()}},
	} {
		l, err := newLauncher(p)
		if err != nil {
			t.Fatal(err)
		}
		if got, want := string(l.config.values), `{"url":"`+url+`"}`; got != want {
			t.Errorf("%s: the plugin receives %s, want %s", name, got, want)
		}
		if len(l.config.files) != 0 {
			t.Errorf("%s: the plugin is told to read %v, want no file", name, l.config.files)
		}
	}
}
