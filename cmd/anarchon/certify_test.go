package main

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/storekit"
)

func TestCertify(t *testing.T) {
	if testing.Short() {
		t.Skip("waits 5 s for a store to forget")
	}
	t.Parallel()

	plugin, err := sqlitePlugin()
	if err != nil {
		t.Fatal(err)
	}

	jobs := filepath.Join(t.TempDir(), "jobs.yaml")
	if err := os.WriteFile(jobs, []byte("jobs:\n- {name: good, schedule: every 5m}\n- {name: bad, schedule: every 2s, jitter: 1s}\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	config := "path=" + filepath.Join(t.TempDir(), "new.db")
	code, out, errs := runCommand(t, "certify", "-plugin", plugin, "-config", "create=true", "-config", config, "-jobs", jobs)
	for _, want := range []string{
		"SQLite", "neither restarted nor filled", "by age    forever    5", "by count  unlimited  201 runs",
		"safe", "REFUSED", "jitter is 1s, half the smallest gap is 1s",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q", want)
		}
	}
	wantExitCode(t, code, cli.ExitFailed, errs)
	wantText(t, errs, "not certified: 1 of 2 jobs")
	if want := "\nNOT CERTIFIED: 1 of 2 jobs can't run on this store: bad\n"; !strings.HasSuffix(out, want) {
		t.Errorf("the output does not end with %q", want)
	}
	for _, unwanted := range []string{"certificate", "left behind", "could not verify"} {
		if strings.Contains(errs, unwanted) {
			t.Errorf("the messages for a bundled plugin contain %q: %s", unwanted, errs)
		}
	}
	if t.Failed() {
		t.Logf("%s", out)
	}

	// A window that is too short to measure is refused.
	code, _, errs = runCommand(t, "certify", "-plugin", plugin, "-scaled", "1s")
	wantExitCode(t, code, cli.ExitUsage, errs)
	wantText(t, errs, "at least 2s")
}

// On a NATS store that a service uses, certify validates jobs against the existing configuration,
// its advice leads to success, and it leaves nothing behind, even after Ctrl-C.
func TestCertifyInService(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a server and waits for it to forget: without -short only")
	}
	t.Parallel()
	containertest.Need(t, containertest.NATS().Image)
	plugin, err := natsPlugin()
	if err != nil {
		t.Fatal(err)
	}

	c, err := containers.Start(t.Context(), containertest.NATS("-js"))
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer c.Remove()

	url := "nats://" + c.Addr()
	conn, err := nats.Connect(url)
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}

	streams := func() (names []string) {
		for name := range js.StreamNames(t.Context()).Name() {
			names = append(names, name)
		}
		slices.Sort(names)
		return names
	}

	// A service creates its streams with the default memory window.
	service, err := storekit.Open(t.Context(), storekit.Plugin{Path: plugin, Config: map[string]any{"url": url, "namespace": "shop"}})
	if err != nil {
		testerr.Fatal(t, err)
	}
	service.Close()
	serviceStreams := streams()

	jobs := filepath.Join(t.TempDir(), "jobs.yaml")
	if err := os.WriteFile(jobs, []byte("jobs:\n- {name: late, schedule: every 5m, max-late: 5m}\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	// The job needs a longer window, so certify advises two steps: an option and an edit of a stream.
	args := []string{"certify", "-plugin", plugin, "-config", "url=" + url, "-config", "namespace=shop", "-jobs", jobs, "-scaled", "2s"}
	code, out, errs := runCommand(t, args...)
	option := regexp.MustCompile(`large enough for all jobs if every instance sets (duplicateWindow=\S+)`).FindStringSubmatch(out)
	edit := regexp.MustCompile(`first: .*\n\tnats stream edit (\S+) --max-age=(\w+)\nthe memory window is`).FindStringSubmatch(out)
	if code != cli.ExitFailed {
		t.Fatalf("exit code %d, want %d\n%s%s", code, cli.ExitFailed, out, errs)
	}
	if option == nil || edit == nil {
		t.Fatalf("want advice to set an option and to edit the stream:\n%s%s", out, errs)
	}
	if want := "namespaces that start with shop-certify-"; !strings.Contains(errs, want) {
		t.Fatalf("the messages lack %q:\n%s", want, errs)
	}
	if strings.Contains(errs, "could not verify") {
		t.Fatalf("a verification failed:\n%s", errs)
	}

	advisedOption := option[1]
	streamName, maxAge := edit[1], edit[2]

	// The option alone is not enough.
	args = append(args, "-config", advisedOption)
	if code, out, _ := runCommand(t, args...); code != cli.ExitFailed || !strings.Contains(out, "FAULT: no instance with these options can start") {
		t.Errorf("with half of the advice applied: exit code %d\n%s", code, out)
	}

	// Edit the stream too.
	stream, err := js.Stream(t.Context(), streamName)
	if err != nil {
		testerr.Fatal(t, err)
	}
	config := stream.CachedInfo().Config
	if config.MaxAge, err = time.ParseDuration(maxAge); err != nil {
		t.Fatal(err)
	}
	if _, err := js.UpdateStream(t.Context(), config); err != nil {
		testerr.Fatal(t, err)
	}

	// With a valid job, or with none, certify would wait for over 80 s. So doctor validates the job,
	// and certify measures the store with a job that is invalid on every store.
	withoutJobs := []string{"-plugin", plugin, "-config", "url=" + url, "-config", "namespace=shop", "-config", advisedOption}
	if code, out, errs := runCommand(t, slices.Concat([]string{"doctor", "-jobs", jobs}, withoutJobs)...); code != cli.ExitOK {
		t.Errorf("doctor, with all of the advice applied: exit code %d\n%s%s", code, out, errs)
	}

	if err := os.WriteFile(jobs, []byte("jobs:\n- {name: bad, schedule: every 5m, jitter: 3m}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	code, out, errs = runCommand(t, slices.Concat([]string{"certify", "-scaled", "2s", "-json", "-jobs", jobs}, withoutJobs)...)
	var report struct {
		Faults    []string
		Scaled    bool
		Namespace string
	}
	if err := json.Unmarshal([]byte(out), &report); err != nil || code != cli.ExitFailed {
		t.Fatalf("with all of the advice applied: exit code %d, %v; want failure and JSON\n%s%s", code, err, out, errs)
	}
	if len(report.Faults) > 0 {
		t.Errorf("Faults = %q, want none", report.Faults)
	}
	if !report.Scaled {
		t.Error("Scaled = false, want true")
	}
	if report.Namespace != "shop" {
		t.Errorf("Namespace = %q, want shop", report.Namespace)
	}

	t.Run("without jobs", func(t *testing.T) {
		tier.Nightly(t, "observes the store for 82 s")
		code, out, errs := runCommand(t, slices.Concat([]string{"certify", "-scaled", "2s", "-json"}, withoutJobs)...)
		var report struct{ Certified bool }
		wantExitCode(t, code, cli.ExitOK, errs)
		if err := json.Unmarshal([]byte(out), &report); err != nil || !report.Certified {
			t.Errorf("Certified = %v, %v; want true\n%s", report.Certified, err, out)
		}
	})

	if got := streams(); !slices.Equal(got, serviceStreams) {
		t.Errorf("remaining namespaces are %q; want %q", got, serviceStreams)
	}

	// An interrupted measurement cleans up too.
	ctx, stop := context.WithTimeout(t.Context(), 3*time.Second)
	defer stop()
	if code, _, errs := runCommandContext(ctx, t, append(args, "-full")...); code != cli.ExitNoResult {
		t.Errorf("stopped: exit code %d: %s", code, errs)
	}
	if got := streams(); !slices.Equal(got, serviceStreams) {
		t.Errorf("after it was stopped, remaining namespaces are %q; want %q", got, serviceStreams)
	}
}

// The flag -remove deletes only namespaces that certify created.
func TestCertifyRemovesOnlyOwnNamespaces(t *testing.T) {
	plugin, path := populatedStore(t, time.Millisecond)
	runsArgs := []string{"runs", "-plugin", plugin, "-config", "path=" + path, "n"}
	_, before, _ := runCommand(t, runsArgs...)

	args := []string{"certify", "-plugin", plugin, "-config", "path=" + path, "-remove"}
	code, _, errs := runCommand(t, append(args, "default")...)
	wantExitCode(t, code, cli.ExitUsage, errs)
	wantText(t, errs, "any other may belong to a service")

	code, out, errs := runCommand(t, append(args, "default-certify-0123")...)
	wantExitCode(t, code, cli.ExitOK, errs)
	wantText(t, out, "removed namespace default-certify-0123")

	if _, after, _ := runCommand(t, runsArgs...); after != before {
		t.Errorf("the service's runs changed from\n%s\nto\n%s", before, after)
	}
}
