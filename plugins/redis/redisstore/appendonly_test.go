package redisstore

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// An operator who follows the warning about appendonly, and then restarts the server, loses neither
// the application's keys nor a claim or a pause.
func TestAppendonlyRemedyKeepsAllKeys(t *testing.T) {
	const applicationKeys = 100
	for name, settings := range map[string]string{
		"default server": "",
		"no snapshots":   "save \"\"\n",
	} {
		t.Run(name, func(t *testing.T) {
			// The delay, in microseconds per key, makes a remedy fail that does not wait for the file.
			configFile := writeContainerFile(t, settings+"rdb-key-save-delay 3000\n")
			p := startServer(t, configFile)
			application := driver(t, p.url()+"/1")
			for i := range applicationKeys {
				if err := application.Do(bg, "set", i, "order").Err(); err != nil {
					testerr.Fatal(t, err)
				}
			}

			o := options{"url": p.url(), "callTimeout": "20s"}
			b := open(t, o)
			daily := claimNow("daily")
			mustFinish(t, b, finishOf(daily, mustClaim(t, b, daily, store.VerdictWon), store.OutcomeSuccess), true)
			if _, err := b.Pause(bg, store.PauseRequest{Job: "paused", Until: store.Forever, By: "ann", Why: "test"}); err != nil {
				testerr.Fatal(t, err)
			}

			warning := appendonlyWarning(b)
			if warning == "" {
				t.Fatalf("the warnings are %q, want one about appendonly", b.description.Warnings)
			}
			followRemedy(t, p, configFile, warning)
			p.kill(t)
			if err := p.start(); err != nil {
				t.Fatal(err)
			}

			n, err := driver(t, p.url()+"/1").DBSize(bg).Result()
			if err != nil {
				testerr.Fatal(t, err)
			}
			if n != applicationKeys {
				t.Errorf("the application has %d keys after the restart, want %d", n, applicationKeys)
			}

			b = open(t, o)
			daily.ID = store.NewClaimID()
			mustClaim(t, b, daily, store.VerdictFinished)
			mustClaim(t, b, claimNow("paused"), store.VerdictOverlap) // the verdict for a paused job
			if warning := appendonlyWarning(b); warning != "" {
				t.Errorf("the warning remains after the restart: %s", warning)
			}
		})
	}
}

// appendonlyWarning returns the warning that appendonly is off, or "" if b has none.
func appendonlyWarning(b *redisBackend) string {
	for _, warning := range b.description.Warnings {
		if strings.HasPrefix(warning, "appendonly is no") {
			return warning
		}
	}
	return ""
}

// remedyStep matches a command to run, a field of INFO to wait for, or a line for the configuration.
var remedyStep = regexp.MustCompile(`\t(CONFIG .+)|(\w+:\w+)|(?:put|set) (\w+ (?:yes|no))`)

// followRemedy takes the steps in the text of a warning, in their order.
func followRemedy(t *testing.T, p *proc, configFile, warning string) {
	t.Helper()
	admin := driver(t, p.url())
	for _, step := range remedyStep.FindAllStringSubmatch(warning, -1) {
		command, field, setting := step[1], step[2], step[3]

		var err error
		switch {
		case command != "":
			_, err = runInContainer(`redis-cli -e -p "${1##*:}" `+command, p.addr())
		case field != "":
			await.Until(t, "INFO shows "+field, func() bool {
				return slices.Contains(strings.Fields(admin.Info(bg).Val()), field)
			})
		default:
			_, err = runInContainer(`echo "$2" >>"$1"`, configFile, setting)
		}
		if err != nil {
			testerr.Fatal(t, err)
		}
	}
}
