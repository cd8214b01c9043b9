package main

import (
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/internal/control"
)

func writeCronFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestCronCheckPrintsJobsWithoutStore(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("STATE_DIRECTORY", filepath.Join(dir, "state"))
	unsetStoreEnv(t)
	file := writeCronFile(t, filepath.Join(dir, "crontab"), "30 2 * * * backup --password secret\n")
	code, out, errs := runCommand(t, "cron", "-check", "-tz", "Asia/Tokyo", file)
	if code != cli.ExitOK || !strings.HasPrefix(out, "backup (line 1): ") || strings.Count(out, "02:30:00 JST\n") != checkedRuns || strings.Contains(out, "secret") {
		t.Errorf("exit code %d, output:\n%s%s", code, out, errs)
	}
	if !strings.Contains(out, filepath.Join(dir, "state")) || cli.Exists(filepath.Join(dir, "state")) {
		t.Errorf("-check must name the default database without creating its directory; output:\n%s", out)
	}
}

func TestCronCheckReportsEveryInvalidJob(t *testing.T) {
	unsetStoreEnv(t)
	file := writeCronFile(t, filepath.Join(t.TempDir(), "jobs.yaml"), `jobs:
- {name: a, schedule: every 1s, jitter: 900ms, command: "true"}
- {name: b, schedule: every 1h}
`)
	code, _, errs := runCommand(t, "cron", "-check", file)
	if code != cli.ExitFailed || !strings.Contains(errs, "jitter is 900ms") || !strings.Contains(errs, `"b" has no command`) {
		t.Errorf("exit code %d: %s", code, errs)
	}
}

func TestCronHoldsRunUntilAfterKill(t *testing.T) {
	for setting, wantKill := range map[time.Duration]time.Duration{0: defaultKillDelay, time.Second: time.Second, time.Hour: time.Hour} {
		job := crontab.Job{Timing: core.Timing{StopTimeout: setting}}
		converted := schedulerJob(job, nil)
		if kill, held := killDelay(job), converted.Timing.StopTimeout; kill != wantKill || held <= kill {
			t.Errorf("stop timeout %v: SIGKILL after %v, want %v; the run is held for %v", setting, kill, wantKill, held)
		}
		if converted.OnUnconfirmed != core.CancelHandler {
			t.Error("the command would continue after its lease has expired")
		}
	}
}

func TestCronDefaultDatabaseIsPerFile(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	dir := t.TempDir()
	t.Chdir(dir)
	database := func(file string) string {
		path, err := defaultDatabase(file)
		if err != nil {
			t.Fatal(err)
		}
		return path
	}
	if a, b := database("crontab"), database(filepath.Join(dir, "crontab")); a != b {
		t.Errorf("one crontab has two databases: %s and %s", a, b)
	}
	if a := database("a/crontab"); a == database("b/crontab") {
		t.Errorf("two crontabs share %s", a)
	}
}

func TestCronListensOnLoopbackByDefault(t *testing.T) {
	for flag, want := range map[string]string{"8080": "127.0.0.1:8080", ":8080": "127.0.0.1:8080", "0.0.0.0:80": "0.0.0.0:80", "[::1]:0": "[::1]:0", "65536": "", "a:b:c": ""} {
		if got, err := listenAddress(flag); got != want || (err != nil) != (want == "") {
			t.Errorf("listenAddress(%q) = %q, %v; want %q", flag, got, err, want)
		}
	}
}

func TestCronNamesHostZone(t *testing.T) {
	local := time.FixedZone("Local", 9*60*60)
	for candidate, want := range map[string]string{":Asia/Tokyo": "Asia/Tokyo", "../usr/share/zoneinfo/Asia/Tokyo": "Asia/Tokyo", "/usr/share/zoneinfo/Etc/UTC": "Local", "": "Local"} {
		if got := nameZone(local, candidate).String(); got != want {
			t.Errorf("nameZone(%q) = %s, want %s", candidate, got, want)
		}
	}
}

func TestCronComparesZonesByRules(t *testing.T) {
	ours := cron.MustParse("0 3 * * *", time.FixedZone("Local", 0))
	for _, c := range []struct {
		theirs *cron.Schedule
		want   bool
	}{
		{cron.MustParse("0 3 * * *", time.FixedZone("Local", 3600)), true},
		{cron.MustParse("0 3 * * *", time.UTC), false},
		{cron.MustParse("0 4 * * *", time.FixedZone("Local", 0)), false},
	} {
		if got := differsInZone(ours, &control.Definition{Schedule: c.theirs.String(), Fingerprint: c.theirs.Fingerprint()}); got != c.want {
			t.Errorf("differsInZone(%v, %v) = %v, want %v", ours, c.theirs, got, c.want)
		}
	}
}

func unsetStoreEnv(t *testing.T) {
	t.Setenv(cli.StoreEnv, "") // restores the variable after the test
	os.Unsetenv(cli.StoreEnv)
}

func TestCronRejectsEmptyStore(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	t.Setenv(cli.StoreEnv, "")
	file := writeCronFile(t, filepath.Join(t.TempDir(), "crontab"), "@daily true\n")
	for _, flags := range [][]string{{"-check"}, {"-store", ""}, {}} {
		if code, _, errs := runCommand(t, append([]string{"cron", file}, flags...)...); code != cli.ExitUsage || !strings.Contains(errs, "empty") {
			t.Fatalf("%q: exit code %d: %s", flags, code, errs)
		}
	}
	if code, _, errs := runCommand(t, "cron", "-check", "-store", "sqlite:jobs.db", file); code != cli.ExitOK {
		t.Errorf("-store must override the empty variable; exit code %d: %s", code, errs)
	}
}

func TestCronCheckMessages(t *testing.T) {
	unsetStoreEnv(t)
	for _, c := range []struct {
		text, want, unwanted string
		code                 int
	}{
		{"@daily no-such-user true", "would not start here", "is valid", cli.ExitOK},
		{"MAILTO=a\n@reboot root true", "MAILTO is ignored", "is valid", cli.ExitFailed},
		{"0 0 31 2 * root true", "comment it out", "core.Manual", cli.ExitFailed},
		{"@every 5s root true", "Time zone: Asia/Tokyo", "lease", cli.ExitOK},
	} {
		file := writeCronFile(t, filepath.Join(t.TempDir(), "crontab"), c.text)
		code, out, errs := runCommand(t, "cron", "-check", "-system", "-tz", "Asia/Tokyo", file)
		if out += errs; code != c.code || !strings.Contains(out, c.want) || strings.Contains(out, c.unwanted) {
			t.Errorf("%q: want exit code %d and %q without %q; got exit code %d:\n%s", c.text, c.code, c.want, c.unwanted, code, out)
		}
	}
}

func TestCronDetectsRenames(t *testing.T) {
	source := cronSource{path: filepath.Join(t.TempDir(), "crontab")}
	load := func(text string) []crontab.Job {
		file, err := crontab.Load(writeCronFile(t, source.path, text), source.options)
		if err != nil {
			t.Fatal(err)
		}
		return file.Jobs
	}
	const b, c = "@daily curl b\n", "@daily curl c\n"
	for _, test := range []struct{ before, after, want string }{
		{b + c, b + c + "@daily curl a", "curl would be renamed to curl:2"},
		{b + c, "@hourly curl c", "curl:2 would be renamed to curl "},
		{"A=1\n" + b + "A=2\n" + b, "A=2\n" + b, "curl:2 would be renamed to curl "},
		{b + c, "# anarchon: name=curl\n" + b + "# anarchon: name=curl:2\n" + c + "@daily curl a", ""},
		{b + c, c + "@hourly curl b\n@daily curl d", ""},
		{b, "# anarchon: name=fetch\n" + b, ""},
		{b, "@daily curl edited", ""},
		{b, b + b, ""},
	} {
		err := source.checkRenames(load(test.before), load(test.after))
		if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("from %q to %q: got %v, want %q", test.before, test.after, err, test.want)
		}
	}
}

func TestCronBoundsLoggedNames(t *testing.T) {
	if got := listNames(slices.Repeat([]string{"x"}, maxLoggedJobs+3)); strings.Count(got, "x") != maxLoggedJobs || !strings.HasSuffix(got, " and 3 more") {
		t.Errorf("got %q", got)
	}
}

func TestCronGivesOtherUsersCleanEnvironment(t *testing.T) {
	inherited := []string{"SECRET=a", "PATH=/root/bin", "TZ=UTC", "LANG=C"}
	want := []string{"SHELL=/bin/sh", "PATH=/usr/bin:/bin", "TZ=UTC", "LANG=C"}
	if got := baseEnv(crontab.Job{User: "another-user", Shell: "/bin/sh"}, inherited); !slices.Equal(got, want) {
		t.Errorf("another user receives %q, want %q", got, want)
	}
	if self, err := user.Current(); err == nil {
		if got := baseEnv(crontab.Job{User: self.Username}, inherited); !slices.Equal(got, inherited) {
			t.Errorf("the user of the process receives %q, want %q", got, inherited)
		}
	}
}
