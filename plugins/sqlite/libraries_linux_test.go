//go:build cgo

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// TestTwoLibraries runs services that have the backend in their process and also open the store's
// file themselves, in every kind of build. Two SQLite libraries in one process release each other's
// file locks, so the backend must protect its locks, and refuse to write while the other library has
// the file open. The peer is a second process with the other driver, so the drivers also share one
// store. testdata/libraries is the service, and lists its commands.
func TestTwoLibraries(t *testing.T) {
	if testing.Short() {
		t.Skip("builds three programs")
	}
	tier.Slow(t, "builds three programs")

	defaultBuild := buildService(t, "")
	importBuild := buildService(t, "imports_modernc")
	tagBuild := buildService(t, "anarchon_modernc")

	const mattnDriver, moderncDriver = "sqlite3", "sqlite"
	for _, c := range []struct {
		name          string
		program, peer string // the executables of the two processes
		backend       string // the driver that the backend in program must choose
		service       string // the driver with which program opens the file itself
	}{
		{name: "cgo", program: defaultBuild, peer: tagBuild, backend: mattnDriver, service: mattnDriver},
		{name: "imports and uses modernc", program: importBuild, peer: defaultBuild, backend: moderncDriver, service: moderncDriver},
		{name: "imports modernc and uses mattn", program: importBuild, peer: defaultBuild, backend: moderncDriver, service: mattnDriver},
		{name: "build tag and uses mattn", program: tagBuild, peer: defaultBuild, backend: moderncDriver, service: mattnDriver},
	} {
		t.Run(c.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "jobs.db")
			slot := fmt.Sprint(time.Now().UnixMilli())
			service := startService(t, c.program, path)
			peer := startService(t, c.peer, path)
			service("start", "{driver "+c.backend+"}")
			service("claim before "+slot, "won=true")

			// The service opens and closes the file. If that deleted the write-ahead log, the two
			// processes would no longer see each other's claims.
			service("open "+c.service, "ok")
			service("close", "ok")
			peer("start", "{synchronous FULL}")
			peer("claim before "+slot, "won=false")
			service("claim after "+slot, "won=true")
			peer("claim after "+slot, "won=false")

			// While the service has the file open, the backend writes only if both use the same library.
			service("open "+c.service, "ok")
			if c.service != c.backend {
				service("claim during "+slot, "open the file only with the database/sql driver")
				service("close", "ok")
			}
			service("claim during "+slot, "won=true")
			peer("claim during "+slot, "won=false")

			if c.service != c.backend {
				// A backend does not start while the other library has the file open.
				late := startService(t, c.program, path)
				late("open "+c.service, "ok")
				late("start", "another SQLite library in this process has the file open")

				// Neither a stop nor a refused start may delete the log, even if no other process locks it.
				path := filepath.Join(t.TempDir(), "alone.db")
				alone := startService(t, c.program, path)
				alone("start", "{driver "+c.backend+"}")
				alone("open "+c.service, "ok")
				for _, step := range []struct{ command, want string }{{"stop", "ok"}, {"start", "has the file open"}} {
					alone(step.command, step.want)
					if _, err := os.Stat(path + "-wal"); err != nil {
						t.Fatalf("%s deleted the log that the service uses: %v", step.command, err)
					}
				}
			}
		})
	}
}

// TestLinksOneLibrary checks which library each kind of build compiles.
func TestLinksOneLibrary(t *testing.T) {
	for _, c := range []struct {
		cgo, tags string
		mattn     bool
	}{
		{cgo: "1", mattn: true},
		{cgo: "0", mattn: false},
		{cgo: "1", tags: "anarchon_modernc", mattn: false},
	} {
		list := exec.Command("go", "list", "-deps", "-test", "-tags="+c.tags, "./...")
		list.Env = append(list.Environ(), "CGO_ENABLED="+c.cgo)
		out, err := list.CombinedOutput()
		if err != nil {
			t.Fatalf("go list: %v\n%s", err, out)
		}

		mattn := strings.Contains(string(out), "mattn/go-sqlite3")
		modernc := strings.Contains(string(out), "modernc.org/sqlite")
		if mattn != c.mattn || modernc == c.mattn {
			t.Errorf("CGO_ENABLED=%s, tags %q: links mattn %t, modernc %t; want %t, %t", c.cgo, c.tags, mattn, modernc, c.mattn, !c.mattn)
		}
	}
}

// With the tag anarchon_nodriver, the backend registers no driver "sqlite", and uses the program's.
func TestProgramSuppliesDriver(t *testing.T) {
	if testing.Short() {
		t.Skip("builds two programs")
	}
	tier.Slow(t, "builds two programs")

	const tags = "anarchon_modernc,anarchon_nodriver" // the first selects the files of a build without cgo
	path := filepath.Join(t.TempDir(), "jobs.db")
	startService(t, buildService(t, tags), path)("start", "imports no driver")
	startService(t, buildService(t, tags+",imports_modernc"), path)("start", "{driver sqlite}")
}

func buildService(t *testing.T, tags string) string {
	t.Helper()
	return proc.Program{Package: "./testdata/libraries", Flags: []string{"-tags=" + tags}}.Build(t, "service")
}

// startService starts a process. The result sends it a command and checks the response.
func startService(t *testing.T, program, path string) func(command, want string) {
	t.Helper()
	service := proc.Start(t, exec.Command(program, path))
	return func(command, want string) {
		t.Helper()
		fmt.Fprintln(service.Stdin, command)
		if got := service.Line(); !strings.Contains(got, want) {
			t.Fatalf("%s: got %q; want %q", command, got, want)
		}
	}
}
