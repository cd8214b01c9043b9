//go:build linux || darwin

package main

import (
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/croncmd"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// awaitMetrics waits for each pattern in turn to match a whole line of a scrape, and returns the last scrape.
func (p *cronProcess) awaitMetrics(patterns ...string) (scrape string) {
	p.t.Helper()
	for _, pattern := range patterns {
		line := regexp.MustCompile("(?m)^" + pattern + "$")
		await.Until(p.t, "the metric "+pattern, func() bool {
			_, scrape = p.request(croncmd.MetricsPath)
			return line.MatchString(scrape)
		})
	}
	return scrape
}

func TestCronServesMetrics(t *testing.T) {
	t.Parallel()
	dir := cronDir(t, `{name: good, schedule: "@every 1s", command: "true"}`, `{name: 'b"ad', schedule: "@every 1s", command: "false"}`)
	first := startCronProcess(t, dir, nil, "-listen", "0")
	const lastSuccess = `anarchon_job_last_success_seconds\{anarchon_job_name="good"\} \d{10}(\.\d+)?`
	scrape := first.awaitMetrics(
		`anarchon_runs_total\{anarchon_job_name="b\\"ad",anarchon_outcome="failed"\} [1-9]\d*`,
		`anarchon_plugin_starts_total 1`, `anarchon_store_failing 0`, `anarchon_cron_crontab_not_applied 0`, lastSuccess)
	first.Signal(syscall.SIGTERM)
	first.AwaitSuccess()

	t.Run("the last success survives a restart", func(t *testing.T) {
		writeCronJobs(t, dir, `{name: good, schedule: "@every 1s", command: "false"}`)
		startCronProcess(t, dir, nil, "-listen", "0").awaitMetrics(lastSuccess)
	})

	t.Run("the reference lists each metric", func(t *testing.T) {
		reference, err := os.ReadFile("../../docs/reference/metrics.md")
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?m)^# TYPE (\w+) (\w+)$`).FindAllStringSubmatch(scrape, -1) {
			name, kind := m[1], m[2]
			if !strings.Contains(string(reference), "| `"+name+"` | "+kind+" |") {
				t.Errorf("the reference has no row for the %s %s", kind, name)
			}
		}
	})

	t.Run("promtool accepts the output", func(t *testing.T) {
		if _, err := exec.LookPath("promtool"); err != nil && os.Getenv("CI") != "true" {
			t.Skip("promtool is not in PATH; run make setup, or install Prometheus")
		}

		check := exec.Command("promtool", "check", "metrics")
		check.Stdin = strings.NewReader(scrape)
		if out, err := check.CombinedOutput(); err != nil {
			t.Errorf("promtool: %v\n%s", err, out)
		}
	})
}

// A kubelet sends the pod's address as the host, and no credentials.
func TestCronProbesAcceptAnyHost(t *testing.T) {
	t.Parallel()
	p := startCronProcess(t, cronDir(t, `{name: idle, schedule: "@daily", command: "true"}`), nil, "-listen", "0")
	url := strings.TrimSuffix(p.awaitLog("serving the status page")["url"].(string), "/")

	for _, path := range []string{"/healthz", "/readyz"} {
		probe, err := http.NewRequest("GET", url+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		probe.Host = "192.0.2.7:8080"

		await.Until(t, path+" to respond with 200", func() bool {
			resp, err := http.DefaultClient.Do(probe)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			return resp.StatusCode == http.StatusOK
		})
	}
}

func TestCommandWithoutStoreNamesTheDefaultDatabase(t *testing.T) {
	t.Parallel()
	p := startCronProcess(t, cronDir(t, `{name: tick, schedule: "@every 1s", command: "echo >>ticks"}`), nil)
	p.awaitLines("ticks", 1)

	runs := func(args ...string) (string, error) {
		cmd := exec.Command(p.Cmd.Path, append([]string{"runs"}, args...)...)
		cmd.Env = p.Cmd.Env
		out, err := cmd.CombinedOutput()
		return string(out), err
	}

	refusal, err := runs()
	flag := regexp.MustCompile(`(?m)^\s+-store (sqlite:.*)$`).FindStringSubmatch(refusal)
	if err == nil || flag == nil {
		t.Fatalf("runs without -store or %s returned %v, and does not name the database:\n%s", cli.StoreEnv, err, refusal)
	}

	if out, _ := runs("-store", flag[1]); !strings.Contains(out, "tick") {
		t.Errorf("runs -store %s does not list the job:\n%s", flag[1], out)
	}
}
