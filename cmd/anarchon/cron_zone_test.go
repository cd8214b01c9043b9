//go:build linux || darwin

package main

import (
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/cli/clitest"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
)

const lineWithoutZone = "# anarchon: name=daily\n0 3 * * * true\n"

func closingServerFlags(t *testing.T) []string { return append(closingServer(t), "-namespace", "ops") }

// closingServer returns the flags for a PostgreSQL server that closes every connection, like a
// proxy in front of a database that is down.
func closingServer(t *testing.T) []string {
	t.Helper()
	plugin, err := postgresPlugin()
	if err != nil {
		t.Fatal(err)
	}

	server, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	go func() {
		for conn, err := server.Accept(); err == nil; conn, err = server.Accept() {
			conn.Close()
		}
	}()
	return []string{"-plugin", plugin, "-store", "postgres://" + server.Addr().String() + "/app"}
}

func (p *cronProcess) wantZone(want string) {
	p.t.Helper()
	if zone := p.awaitLog("crontab loaded")["zone"]; zone != want {
		p.t.Errorf("the logged zone is %v, want %s", zone, want)
	}
}

func TestCronOnAServerPrintsTheZoneToAdd(t *testing.T) {
	t.Parallel()
	onServer := closingServerFlags(t)
	inTokyo := []string{"TZ=Asia/Tokyo"}
	dir := t.TempDir()
	path := cmdtest.WriteFile(t, filepath.Join(dir, "jobs"), lineWithoutZone)

	var remedy string
	for mode, wantCode := range map[string]int{"-check=false": cli.ExitUsage, "-check": cli.ExitFailed} {
		p := proc.Start(t, cronCommand(t, dir, inTokyo, slices.Concat(onServer, []string{mode})...))
		await.Until(t, "the refusal", p.HasExited)
		wantExitCode(t, p.Cmd.ProcessState.ExitCode(), wantCode, p.Stderr())

		remedy = regexp.MustCompile(`CRON_TZ=\S+\n`).FindString(p.Stderr())
		if remedy == "" {
			t.Fatalf("%s: the error lacks the line to add:\n%s", mode, p.Stderr())
		}
	}

	// The remedy keeps the times of the host that printed it, and so does the flag.
	withFlag := slices.Concat(onServer, []string{"-tz", "Asia/Tokyo"})
	startCronProcess(t, dir, inTokyo, withFlag...).wantZone("Asia/Tokyo (+09:00)")

	cmdtest.WriteFile(t, path, remedy+lineWithoutZone)
	startCronProcess(t, dir, []string{"TZ=Europe/Athens"}, onServer...).wantZone("Asia/Tokyo (+09:00)")
}

func TestChecksMentionAMissingZoneOnlyIfAServerNeedsIt(t *testing.T) {
	t.Parallel()
	const refusal, note = "needs a time zone", "needs CRON_TZ or -tz"
	doctor := []string{"doctor", "-jobs", "jobs"}
	onServer := closingServerFlags(t)
	dir := t.TempDir()
	cmdtest.WriteFile(t, filepath.Join(dir, "jobs"), lineWithoutZone)

	for _, test := range []struct {
		zone string
		args []string
		text string
		want bool
	}{
		{"Asia/Tokyo", slices.Concat(doctor, onServer), "CRON_TZ=Asia/Tokyo", true},
		{"Asia/Tokyo", slices.Concat(doctor, onServer, []string{"-tz", "Asia/Tokyo"}), refusal, false},
		{"Asia/Tokyo", slices.Concat(doctor, []string{"-store", "sqlite:jobs.db"}), refusal, false},
		{"Asia/Tokyo", []string{"cron", "-check", "jobs"}, note, true},
		{"Asia/Tokyo", []string{"cron", "-check", "-tz", "Asia/Tokyo", "jobs"}, note, false},
		{"Asia/Tokyo", []string{"cron", "-check", "-store", "sqlite:jobs.db", "jobs"}, note, false},
		{"UTC", []string{"cron", "-check", "jobs"}, note, false},
	} {
		cmd := cronCommand(t, dir, []string{"TZ=" + test.zone})
		cmd.Args = append(cmd.Args[:1], test.args...)
		out, _ := cmd.CombinedOutput() // doctor fails without a working store
		if got := strings.Contains(string(out), test.text); got != test.want {
			t.Errorf("%v in %s: prints %q = %v, want %v\n%s", test.args, test.zone, test.text, got, test.want, out)
		}
	}
}

func TestCronOnSQLiteFollowsTheZoneOfItsHost(t *testing.T) {
	t.Parallel()
	for _, flags := range [][]string{nil, {"-store", "sqlite:jobs.db"}} {
		dir := t.TempDir()
		cmdtest.WriteFile(t, filepath.Join(dir, "jobs"), lineWithoutZone)
		for _, host := range []struct{ zone, offset string }{{"UTC", "+00:00"}, {"Asia/Tokyo", "+09:00"}} {
			p := startCronProcess(t, dir, []string{"TZ=" + host.zone}, flags...)
			p.wantZone(host.zone + " (" + host.offset + ")")
			p.Signal(syscall.SIGTERM)
			p.AwaitSuccess()
		}
	}
}

func TestShownCrontabsSuitAServerOutsideUTC(t *testing.T) {
	example, err := os.ReadFile("../../examples/cron/crontab")
	if err != nil {
		t.Fatal(err)
	}
	crontabs := []string{string(example)}
	for _, s := range clitest.Snippets(t, "../..", rootCommand()) {
		if s.Info == "crontab" {
			crontabs = append(crontabs, s.Text)
		}
	}

	onServer := append(closingServerFlags(t), "-check")
	for _, text := range crontabs {
		dir := t.TempDir()
		cmdtest.WriteFile(t, filepath.Join(dir, "jobs"), text)
		if out, err := cronCommand(t, dir, []string{"TZ=Asia/Kolkata"}, onServer...).CombinedOutput(); err != nil {
			t.Errorf("%v\n%s%s", err, out, text)
		}
	}
}
