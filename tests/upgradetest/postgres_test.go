package upgradetest

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// postgresSite is a server whose schema the release's command has set up. The instances use
// the role that the command grants access to, every second instance through PgBouncer.
// During the deploy, a dump from before the upgrade is restored and then migrated under load.
func postgresSite(t *testing.T, release *version) site {
	oldCommand := release.command(t)
	command := current.command(t)
	c := start(t, postgres)
	pooler := startPgBouncer(t, "app", c)

	sql := func(script string) {
		t.Helper()
		must(c.Exec(t.Context(), "sh", "-ec", script))(t)
	}
	setUp := func(command string) {
		t.Helper()
		run(t, ".", command, "store", "setup", "postgres", "-run", "-role", "app", "-config", "url="+postgresURL("postgres", c))
	}

	sql(`psql -qU postgres -v ON_ERROR_STOP=1 -c "CREATE ROLE app LOGIN PASSWORD 'upgrade'"`)
	setUp(oldCommand)

	config := func(instance int) map[string]any {
		server := c
		if instance%2 == 1 {
			server = pooler
		}
		return map[string]any{"url": postgresURL("app", server)}
	}
	return site{config, func(t *testing.T, f *fleet) {
		sql("pg_dump -U postgres -n anarchon postgres >/tmp/dump")
		setUp(command)
		checkPause(t, f, "before the restore")

		sql(`psql -qU postgres -v ON_ERROR_STOP=1 -c "DROP SCHEMA anarchon CASCADE" -f /tmp/dump >/dev/null`)
		f.during(func() { setUp(command) })
		checkPause(t, f, "after the upgrade")
	}}
}

// checkPause checks that a job that an upgraded instance pauses is paused for all instances.
func checkPause(t *testing.T, f *fleet, job string) {
	t.Helper()
	must(f.instances[1].now.Load().Pause(t.Context(), store.PauseRequest{Job: job, Until: store.Forever, By: "me"}))(t)

	for i, s := range f.instances {
		a := must(s.Claim(t.Context(), store.ClaimRequest{
			Job: job, Slot: time.Now().UnixMilli(), ID: store.NewClaimID(), Instance: "x", Reason: store.ReasonScheduled, Lease: time.Minute,
			MaxLate: time.Minute, MaxEarly: time.Minute, Overlap: store.OverlapAllow, MaxAttempts: 1, HistorySize: 1,
		}))(t)
		if a.Verdict != store.VerdictOverlap || a.Holder != "paused by me" {
			t.Errorf("instance %d received %+v; want the pause", i, a)
		}
	}
}
