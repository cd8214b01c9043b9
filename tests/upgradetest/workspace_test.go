package upgradetest

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// A workspace is a directory in which a version's command runs. It contains:
//
//	jobs.db    a SQLite store with the jobs "done", "running" and "abandoned"
//	good.yaml  a jobs file that satisfies the timing rules
//	bad.yaml   a jobs file with one job that breaks them and one that causes a warning
//	crontab    a crontab with one job
//	text       a file that is neither a store, a jobs file nor a certificate
type workspace struct {
	dir, command string
	placeholders *strings.Replacer
}

func newWorkspace(t *testing.T, v *version) *workspace {
	plugin := v.plugin(t, "sqlite")
	v.plugin(t, "redis") // command lines find it by name
	w := &workspace{dir: t.TempDir(), command: v.command(t), placeholders: strings.NewReplacer(
		"STORE", "-config path=jobs.db -config namespace="+namespace,
		"BROKEN", brokenServer(t, func() {}),
	)}

	writeFile(t, filepath.Join(w.dir, "good.yaml"), "jobs: [{name: a, schedule: every 1h}]")
	writeFile(t, filepath.Join(w.dir, "bad.yaml"), "jobs: [{name: a, schedule: every 1s, jitter: 900ms}, {name: b, schedule: every 10s, lease: 1m}]")
	writeFile(t, filepath.Join(w.dir, "crontab"), "@daily true\n")
	writeFile(t, filepath.Join(w.dir, "text"), strings.Repeat("text ", 100))

	c := open(t, plugin, map[string]any{"path": filepath.Join(w.dir, "jobs.db")})
	hour := time.Now().Truncate(time.Hour)
	claim := func(job string, slot time.Time, lease time.Duration) store.Token {
		return must(c.Claim(t.Context(), store.ClaimRequest{
			Job: job, Slot: slot.UnixMilli(), ID: store.NewClaimID(), Instance: "a", Reason: store.ReasonScheduled, Lease: lease,
			MaxLate: 24 * time.Hour, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 100, Schedule: "@hourly UTC",
		}))(t).Token
	}

	for _, slot := range []time.Time{hour.Add(-3 * time.Hour), hour} { // the gap is reported as missed slots
		token := claim("done", slot, time.Hour)
		finish := store.FinishRequest{Job: "done", Slot: slot.UnixMilli(), Token: token, Outcome: store.OutcomeSuccess}
		must(c.Finish(t.Context(), finish))(t)
	}

	claim("running", hour, time.Hour)
	claim("abandoned", hour, 100*time.Millisecond)
	for must(c.Unfinished(t.Context(), store.UnfinishedRequest{Jobs: []string{"abandoned"}}))(t).Runs[0].Left > 0 {
		time.Sleep(50 * time.Millisecond)
	}
	return w
}

// args splits a command line. STORE stands for the flags that select the namespace in jobs.db, and
// BROKEN for the address of a server that closes every connection.
func (w *workspace) args(line string) []string {
	return strings.Fields(w.placeholders.Replace(line))
}

// try runs anarchon with a command line.
func (w *workspace) try(t *testing.T, line string) result {
	t.Helper()
	return try(t, w.dir, w.command, w.args(line)...)
}
