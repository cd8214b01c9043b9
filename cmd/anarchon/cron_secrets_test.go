//go:build linux || darwin

package main

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
)

func TestCronKeepsOutputFromBystanders(t *testing.T) {
	t.Parallel()
	dir := cronDir(t, `{name: job, schedule: every 1s, command: "sh script"}`)
	cmdtest.WriteFile(t, filepath.Join(dir, "script"), "PS4='+script:1: '; set -x; true t0ken; KEY='BEGIN\nt0ken\nEND'; cat no-such-input")
	p := startCronProcess(t, dir, nil, "-listen", "0", "-on-failure", "{ env; cat; } >>report; echo >>hooks")
	p.awaitLines("hooks", 1)

	if !strings.Contains(p.Stderr(), "+script:1: true t0ken") {
		t.Errorf("the log lacks the trace:\n%s", p.Stderr())
	}
	for place, text := range map[string]string{"the history": p.operate("runs", "job", "-json"), "the hook's input": p.read("report")} {
		if strings.Contains(text, "t0ken") {
			t.Errorf("%s has the trace:\n%s", place, text)
		}
		if !strings.Contains(text, "cat: no-such-input") {
			t.Errorf("%s lacks the cause:\n%s", place, text)
		}
	}

	for _, path := range []string{"/", "/?job=job", "/?format=json", "/?format=json&job=job", "/metrics", "/healthz", "/readyz"} {
		status, body := p.request(path)
		if status != http.StatusOK {
			t.Errorf("%s has the status %d, want 200", path, status)
		}
		if strings.Contains(body, "no-such-input") {
			t.Errorf("%s shows the error", path)
		}
	}
	if _, body := p.request("/?job=job"); !strings.Contains(body, "anarchon runs JOB") {
		t.Error("the page does not name the command that shows the error")
	}
	if _, body := p.request("/?format=json&q=such-input"); strings.Contains(body, `"job"`) {
		t.Errorf("a search finds the job by its error:\n%s", body)
	}
}
