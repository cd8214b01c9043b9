package subject

import (
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestProgramReceivesContentsOfFiles(t *testing.T) {
	if _, err := exec.LookPath("cat"); err != nil {
		t.Skip(err)
	}
	t.Chdir(t.TempDir())
	write(t, ".", "url", "@db:1\n")
	p := &Plugin{dir: t.TempDir()} // the program runs in another directory

	got, err := p.runProgram(t.Context(), []string{"cat"}, map[string]any{"url": "@url", "password": "@@word", "db": 3})
	if want := []string{`{"db":3,"password":"@word","url":"@db:1"}`}; err != nil || !slices.Equal(got, want) {
		t.Errorf("the program received %q, error %v; want %q", got, err, want)
	}

	_, err = p.runProgram(t.Context(), []string{"cat"}, map[string]any{"password": "@hunter2"})
	if err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("a missing file gave the error %v; want one without the name, which may be a password", err)
	}
}

func TestAddressInFileIsFoundAndReplaced(t *testing.T) {
	dir := t.TempDir()
	url := "@" + write(t, dir, "url", "redis://:secret@db:6379/0\n")
	password := "@" + write(t, dir, "password", "secret\n")
	p := &Plugin{config: map[string]any{"url": url, "password": password}}

	if addr, whyNot := p.serverAddress(); addr != "db:6379" {
		t.Errorf("address %q, reason %q; want db:6379", addr, whyNot)
	}

	got := p.Launch("", map[string]string{"db:6379": "proxy:1"}).Config
	if want := map[string]any{"url": "redis://:secret@proxy:1/0", "password": password}; !maps.Equal(got, want) {
		t.Errorf("the options are %v; want %v", got, want)
	}
}

func TestSectionReferringToContainer(t *testing.T) {
	fresh := map[string]any{"url": "x://${db}/${fresh}"}

	got := expandSection(fresh, map[string]string{"db": "host:1"}, freshName)
	if want := "x://host:1/${fresh}"; got["url"] != want {
		t.Errorf("url = %v; want %s", got["url"], want)
	}
	if got := expandSection(fresh, nil, freshName); got != nil {
		t.Errorf("without the container, the options are %v; want none", got)
	}
}
