//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/storekit"
)

// cronCluster runs "anarchon cron" processes that share a crontab and a PostgreSQL server.
type cronCluster struct {
	t       testing.TB
	program string
	plugin  string
	url     string
	dir     string // holds the crontab and the logs; commands know it as $DIR
	hosts   []*cronHost
}

// cronHost is one "anarchon cron" process.
type cronHost struct {
	*proc.Process
	t testing.TB
}

// cronLogEntry holds the fields of a log line that the tests read.
type cronLogEntry struct {
	Msg, Job, Why string
	Slot, To      time.Time
}

func newCronCluster(t testing.TB) *cronCluster {
	t.Helper()
	db := containertest.Start(t, containertest.Postgres("secret"))
	c := &cronCluster{t: t, dir: t.TempDir(), url: "postgres://postgres:secret@" + db.Addr() + "/postgres"}

	var err error
	if c.program, err = anarchon(); err != nil {
		t.Fatal(err)
	}
	if c.plugin, err = postgresPlugin(); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *cronCluster) path(name string) string { return filepath.Join(c.dir, name) }

func (c *cronCluster) writeCrontab(text string) {
	c.t.Helper()
	if err := os.WriteFile(c.path("crontab"), []byte(text), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// start starts a host and waits until its scheduler runs.
func (c *cronCluster) start() *cronHost {
	c.t.Helper()
	cmd := exec.Command(c.program, "cron", "-store", c.url, "-namespace", "ops",
		"-tz", "UTC", "-grace", "1m", "-log-format", "json", "crontab")
	cmd.Dir = c.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "DIR=" + c.dir, "ANARCHON_PLUGIN_DIR=" + filepath.Dir(c.plugin)}

	h := &cronHost{proc.Start(c.t, cmd), c.t}
	c.hosts = append(c.hosts, h)
	h.awaitLog("scheduler running")
	return h
}

// openStore connects to the cluster's store, and returns a function that reads a job's history.
func (c *cronCluster) openStore() *storekit.Client {
	var client *storekit.Client
	await.Success(c.t, "the store to open", func() (err error) {
		client, err = storekit.Open(c.t.Context(), storekit.Plugin{Path: c.plugin, URL: c.url, Namespace: "ops"})
		return err
	})
	c.t.Cleanup(func() { client.Close() })
	return client
}

// stop shuts the host down gracefully.
func (h *cronHost) stop() {
	h.t.Helper()
	h.Signal(syscall.SIGTERM)
	h.AwaitSuccess()
}

func (h *cronHost) log() (entries []cronLogEntry) {
	h.t.Helper()
	for line := range strings.Lines(h.Stdout() + h.Stderr()) {
		var e cronLogEntry
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			h.t.Fatalf("log line %q: %v", line, err)
		}
		entries = append(entries, e)
	}
	return entries
}

// awaitLog waits for a log message that contains text.
func (h *cronHost) awaitLog(text string) {
	h.t.Helper()
	h.Await("the log message "+text, func() bool {
		return slices.ContainsFunc(h.log(), func(e cronLogEntry) bool { return strings.Contains(e.Msg, text) })
	})
}

// completeLines returns the lines of a file that may not exist yet or may still be growing.
func completeLines(t testing.TB, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	lines := strings.Split(string(text), "\n")
	return lines[:len(lines)-1]
}

// liveParent returns the parent of a process. It reports false if the process has exited.
func liveParent(pid string) (parent string, isAlive bool) {
	stat, err := os.ReadFile("/proc/" + pid + "/stat")
	if err != nil || len(stat) == 0 {
		return "", false
	}

	// The state and the parent follow the command's name, which is in parentheses.
	nameEnd := strings.LastIndexByte(string(stat), ')')
	fields := strings.Fields(string(stat[nameEnd+1:]))
	state := fields[0]
	return fields[1], state != "Z" && state != "X"
}
