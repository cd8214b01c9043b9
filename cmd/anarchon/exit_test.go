package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/internal/cli"
)

// exitCases are command lines and their exit codes. PLUGIN stands for the built sqlite plugin, DB
// for an existing database, NONE for a missing file, JOBS for a file with an invalid job, and TEXT
// for a file that is not a certificate.
var exitCases = []struct {
	args string
	want int
}{
	{"", cli.ExitOK},
	{"--help", cli.ExitOK},
	{"--version", cli.ExitOK},
	{"-nonsense", cli.ExitUsage},
	{"nonsense", cli.ExitUsage},
	{"version", cli.ExitUsage},
	{"help plugin info", cli.ExitOK},
	{"help nosuch", cli.ExitUsage},
	{"help plugin nfo", cli.ExitUsage},
	{"completion bash", cli.ExitOK},
	{"completion basch", cli.ExitUsage},

	{"certify -plugin PLUGIN", cli.ExitUsage}, // its option path is missing
	{"certify -plugin PLUGIN -config pth=DB", cli.ExitUsage},
	{"certify -plugin PLUGIN -config path=DB -jobs NONE", cli.ExitUsage},
	{"certify -plugin PLUGIN -config path=DB -scaled 1s", cli.ExitUsage},
	{"certify -plugin PLUGIN -config path=NONE", cli.ExitFailed},
	{"certify -plugin PLUGIN -config path=TEXT", cli.ExitNoResult},
	{"certify -plugin NONE", cli.ExitUsage},

	{"conform", cli.ExitUsage},
	{"conform NONE", cli.ExitUsage},
	{"conform nosuch", cli.ExitUsage},
	{"conform ../../plugins/sqlite -variant nosuch", cli.ExitUsage},
	{"conform ../../plugins/sqlite -run (", cli.ExitUsage},
	{"conform -explain R-CLAIM-7", cli.ExitOK},
	{"conform -explain R-CLAIM-777", cli.ExitUsage},
	{"conform compare", cli.ExitUsage},
	{"conform compare NONE", cli.ExitUsage},
	{"conform compare TEXT", cli.ExitFailed},
	{"conform verify", cli.ExitUsage},
	{"conform verify NONE", cli.ExitUsage},
	{"conform verify TEXT", cli.ExitFailed},

	{"cron", cli.ExitUsage},
	{"cron NONE", cli.ExitUsage},
	{"cron TEXT", cli.ExitUsage},
	{"cron JOBS", cli.ExitUsage},
	{"cron -check NONE", cli.ExitUsage},
	{"cron -check TEXT", cli.ExitFailed},
	{"cron -check JOBS", cli.ExitFailed},
	{"cron -check -grace=-1s TEXT", cli.ExitUsage},
	{"cron -check -listen http TEXT", cli.ExitUsage},
	{"cron -check -log-format xml TEXT", cli.ExitUsage},
	{"cron -check -tz Nowhere TEXT", cli.ExitUsage},

	{"demo -nonsense", cli.ExitUsage},
	{"demo -for 9.9s", cli.ExitUsage},
	{"demo -plugin NONE", cli.ExitUsage},
	{"demo instance -job tick,evry=2s", cli.ExitUsage},
	{"demo instance -plugin PLUGIN", cli.ExitUsage},
	{"demo instance -plugin PLUGIN -config busyTimeout=5 -config path=DB", cli.ExitUsage},

	{"doctor DB", cli.ExitUsage},
	{"doctor -plugin PLUGIN", cli.ExitUsage},
	{"doctor -plugin PLUGIN -config DB", cli.ExitUsage},
	{"doctor -plugin PLUGIN -config path=@NONE", cli.ExitUsage},
	{"doctor -plugin PLUGIN -config path=DB", cli.ExitOK},
	{"doctor -plugin PLUGIN -config path=DB -jobs NONE", cli.ExitUsage},
	{"doctor -plugin PLUGIN -config path=DB -jobs TEXT", cli.ExitUsage},
	{"doctor -plugin PLUGIN -config path=DB -jobs JOBS", cli.ExitFailed},
	{"doctor -plugin PLUGIN -config path=NONE", cli.ExitFailed},
	{"doctor -plugin PLUGIN -config path=TEXT", cli.ExitNoResult},

	{"new-backend", cli.ExitUsage},
	{"new-backend My_SQL", cli.ExitUsage},
	{"new-backend mysql -anarchon NONE", cli.ExitUsage},

	{"next", cli.ExitUsage},
	{"next @daily -n=2", cli.ExitOK},
	{"next @daily -n=two", cli.ExitUsage},
	{"next @daily -tz Nowhere", cli.ExitUsage},
	{"next 5m", cli.ExitUsage},

	{"pause", cli.ExitUsage},
	{"resume", cli.ExitUsage},
	{"trigger", cli.ExitUsage},
	{"stop", cli.ExitUsage},
	{"close", cli.ExitUsage},
	{"forget", cli.ExitUsage},
	{"prune", cli.ExitUsage},
	{"prune old/*", cli.ExitUsage},

	{"plugin", cli.ExitOK},
	{"plugin nfo", cli.ExitUsage},
	{"plugin info", cli.ExitUsage},
	{"plugin info PLUGIN", cli.ExitOK},
	{"plugin info nosuch", cli.ExitUsage},
	{"plugin info PLUGIN -config busyTimeout=1s", cli.ExitUsage},
	{"plugin info PLUGIN -config path=NONE", cli.ExitFailed},
	{"plugin bench", cli.ExitUsage},
	{"plugin bench PLUGIN", cli.ExitUsage},
	{"plugin bench PLUGIN -config path=DB -for 2h", cli.ExitUsage},

	{"runs -n 0", cli.ExitUsage},
	{"runs -config nonsense", cli.ExitUsage},
	{"runs -plugin PLUGIN n", cli.ExitUsage},
	{"runs -plugin PLUGIN -config path=DB n", cli.ExitOK},
	{"runs -plugin PLUGIN -config path=NONE n", cli.ExitFailed},
	{"runs -plugin NONE", cli.ExitUsage},

	{"scenarios -only 99", cli.ExitUsage},
	{"scenarios -plugin NONE", cli.ExitUsage},
	{"scenarios -plugin ../../plugins/sqlite -variant nosuch", cli.ExitUsage},

	{"store", cli.ExitOK},
	{"store stup", cli.ExitUsage},
	{"store setup", cli.ExitUsage},
	{"store setup sqlite", cli.ExitUsage},
	{"store setup postgres", cli.ExitOK},
	{"store setup postgres -config nosuch=1", cli.ExitUsage},
	{"store setup postgres -run -config url=postgres://localhost:1/none", cli.ExitFailed},

	{"ui jobs.db", cli.ExitUsage},
	{"ui -port 99999", cli.ExitUsage},
	{"ui -plugin PLUGIN", cli.ExitUsage},
	{"ui -plugin PLUGIN -config path=NONE", cli.ExitFailed},
}

// Exit code 2 means an invalid command line, and 1 a failed check or any other failure.
func TestExitCodes(t *testing.T) {
	plugin, db := populatedStore(t, time.Minute)
	dir := t.TempDir()
	jobs := filepath.Join(dir, "jobs.yaml")
	text := filepath.Join(dir, "text.json")
	for file, holds := range map[string]string{jobs: "jobs: [{name: a, schedule: every 1s, jitter: 900ms}]", text: "text"} {
		if err := os.WriteFile(file, []byte(holds), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	named := strings.NewReplacer("PLUGIN", plugin, "DB", db, "NONE", filepath.Join(dir, "none"), "JOBS", jobs, "TEXT", text)
	for _, c := range exitCases {
		t.Run(c.args, func(t *testing.T) {
			if code, _, errs := runCommand(t, strings.Fields(named.Replace(c.args))...); code != c.want {
				t.Errorf("exit code %d, want %d: %s", code, c.want, errs)
			}
		})
	}
}

// Every runnable command has a usage error in exitCases.
func TestEveryCommandHasUsageErrorCase(t *testing.T) {
	wantCase := func(words string) {
		for _, e := range exitCases {
			runsCommand := e.args == words || strings.HasPrefix(e.args, words+" ")
			if e.want == cli.ExitUsage && runsCommand {
				return
			}
		}
		t.Errorf("exitCases has no usage error for: anarchon %s", words)
	}

	var walkKit func(words string)
	walkKit = func(words string) {
		for _, name := range kitSubcommands(t, strings.Fields(words)...) {
			wantCase(words + " " + name)
			walkKit(words + " " + name)
		}
	}
	for name := range kitCommands {
		walkKit(name)
	}

	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		for _, below := range c.Commands() {
			walk(below)
		}

		if c.Hidden || !c.HasParent() || c.Parent().Name() == "completion" {
			return
		}
		wantCase(strings.TrimPrefix(c.CommandPath(), "anarchon "))
	}
	walk(rootCommand())
}
