//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/conformance/containers"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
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
	t       testing.TB
	cmd     *exec.Cmd
	logPath string
	exited  chan struct{}
}

// cronLogEntry holds the fields of a log line that the tests read.
type cronLogEntry struct {
	Msg, Job, Why string
	Slot, To      time.Time
}

func newCronCluster(t testing.TB) *cronCluster {
	t.Helper()
	db := containertest.Start(t, containers.Spec{
		Image: "postgres-18", Env: map[string]string{"POSTGRES_PASSWORD": "secret"}, Port: 5432,
		Command: []string{"postgres"}, Ready: "database system is ready to accept",
	})
	c := &cronCluster{t: t, dir: t.TempDir(), url: "postgres://postgres:secret@" + db.Addr() + "/postgres"}
	var err error
	if c.program, err = anarchon(); err != nil {
		t.Fatal(err)
	}
	if c.plugin, err = cronPostgresPlugin(); err != nil {
		t.Fatal(err)
	}
	await.Success(t, "PostgreSQL to accept connections", func() error {
		conn, err := pgx.Connect(t.Context(), c.url)
		if err != nil {
			return err
		}
		return conn.Close(t.Context())
	})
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
	h := &cronHost{t: c.t, logPath: c.path(fmt.Sprintf("host-%d.log", len(c.hosts))), exited: make(chan struct{})}
	log, err := os.Create(h.logPath)
	if err != nil {
		c.t.Fatal(err)
	}
	defer log.Close()
	h.cmd = exec.Command(c.program, "cron", "-store", c.url, "-tz", "UTC", "-grace", "1m", "-log-format", "json", "crontab")
	h.cmd.Dir, h.cmd.Stdout, h.cmd.Stderr = c.dir, log, log
	h.cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "DIR=" + c.dir, "ANARCHON_PLUGIN_DIR=" + filepath.Dir(c.plugin)}
	if err := h.cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	go func() {
		defer close(h.exited)
		_ = h.cmd.Wait() // stop checks the exit status
	}()
	c.t.Cleanup(func() {
		_ = h.cmd.Process.Kill() // the process may have exited
		<-h.exited
		if c.t.Failed() {
			c.t.Logf("%s:\n%s", filepath.Base(h.logPath), strings.Join(completeLines(c.t, h.logPath), "\n"))
		}
	})
	c.hosts = append(c.hosts, h)
	h.awaitLog("scheduler running")
	return h
}

// openStore connects to the cluster's store, and returns a function that reads a job's history.
func (c *cronCluster) openStore() (history func(job string) []store.Attempt) {
	var client *storekit.Client
	await.Success(c.t, "the store to open", func() (err error) {
		client, err = storekit.Open(c.t.Context(), storekit.Plugin{Path: c.plugin, Config: map[string]any{"url": c.url}})
		return err
	})
	c.t.Cleanup(func() { client.Close() })
	return func(job string) []store.Attempt {
		return await.Answer(c.t, client.History, store.HistoryRequest{Job: job, Limit: store.MaxHistory}).Attempts
	}
}

func (h *cronHost) signal(s syscall.Signal) {
	h.t.Helper()
	if err := h.cmd.Process.Signal(s); err != nil {
		h.t.Fatalf("send %v: %v", s, err)
	}
}

func (h *cronHost) hasExited() bool {
	select {
	case <-h.exited:
		return true
	default:
		return false
	}
}

// stop shuts the host down gracefully.
func (h *cronHost) stop() {
	h.t.Helper()
	h.signal(syscall.SIGTERM)
	h.awaitSuccess()
}

func (h *cronHost) awaitSuccess() {
	h.t.Helper()
	await.Until(h.t, "the host to exit", h.hasExited)
	if !h.cmd.ProcessState.Success() {
		h.t.Fatalf("after SIGTERM: %v; want exit status 0", h.cmd.ProcessState)
	}
}

func (h *cronHost) log() (entries []cronLogEntry) {
	h.t.Helper()
	for _, line := range completeLines(h.t, h.logPath) {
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
	await.Until(h.t, "the log message "+text, func() bool {
		if h.hasExited() {
			h.t.Fatalf("the host exited (%v) before it logged %q", h.cmd.ProcessState, text)
		}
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
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	return fields[1], fields[0] != "Z" && fields[0] != "X"
}
