package subject

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/storekit"
)

// Building the tamper program can be slow, and must not block opening plugins or recording their
// events.
func TestTamperBuildDoesNotBlockPlugins(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)

	// A fake go command creates the file "began", and completes its build once "go-on" exists.
	write(t, dir, "bin/go", "#!/bin/sh\n[ $1 = build ] || exit 1\n: >"+dir+"/began\nuntil [ -e "+dir+"/go-on ]; do sleep 0.01; done\n: >$3\nchmod +x $3\n")
	write(t, dir, "tamper/main.go", "package main\n")
	t.Setenv("PATH", filepath.Join(dir, "bin")+string(os.PathListSeparator)+os.Getenv("PATH"))
	p := &Plugin{dir: dir, tmp: dir, variant: Variant{Tamper: []string{"./tamper"}}}

	built := make(chan struct{})
	recorded := make(chan struct{})
	go func() {
		defer close(built)
		p.Prepare(t.Context(), kit.NeedTamper)
	}()
	for !isFile(filepath.Join(dir, "began")) {
		time.Sleep(time.Millisecond)
	}

	go func() {
		defer close(recorded)
		p.trackForCleanup(map[string]any{})
		p.recordEvent(storekit.Ready{PID: 1})
	}()
	select {
	case <-recorded:
	case <-time.After(10 * time.Second):
		t.Error("building the tamper program blocks opening a plugin")
	}

	write(t, dir, "go-on", "")
	<-built
	if len(p.tamper) != 1 {
		t.Errorf("tamper command after the build = %q, want only the built program", p.tamper)
	}
}
