package upgradetest

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// TestSharedPauses checks on each store with leases that the previous release and the current code obey
// and end each other's pauses, also after a rollback.
func TestSharedPauses(t *testing.T) {
	t.Parallel()
	forEachLeasePlugin(t, func(t *testing.T, _ *version, plugin string) {
		checkSharedPauses(t, sharedStore{plugin: plugin, config: leaseStore(t, plugin)})
	})

	t.Run("pgbouncer", func(t *testing.T) {
		t.Parallel()
		checkSharedPauses(t, newPooledPostgres(t))
	})

	t.Run("mysql-9.7", func(t *testing.T) {
		tier.Nightly(t, "repeats the check of MariaDB")
		t.Parallel()
		checkSharedPauses(t, sharedStore{plugin: "mysql", config: map[string]any{"url": mysqlURL("root", start(t, mysql))}})
	})
}

// TestSharedPausesOnNewSchema repeats [TestSharedPauses] on a PostgreSQL schema that the current code has
// created. Unlike an upgraded schema, it has nothing left over from the previous release.
func TestSharedPausesOnNewSchema(t *testing.T) {
	t.Parallel()
	create := func(t *testing.T, database sharedStore) { open(t, current.plugin(t, "postgres"), database.config) }
	previous.dir(t) // skips the test before it starts a server

	t.Run("pgbouncer", func(t *testing.T) {
		t.Parallel()
		database := newPooledPostgres(t)
		create(t, database)
		checkSharedPauses(t, database)
	})

	// The previous release starts first, and has to recognize a schema that records no revision.
	t.Run("emptied", func(t *testing.T) {
		t.Parallel()
		server := start(t, postgres)
		database := sharedStore{plugin: "postgres", config: map[string]any{"url": postgresURL("postgres", server)}}
		create(t, database)

		const empty = "TRUNCATE anarchon.meta, anarchon.job, anarchon.attempt, anarchon.control_record"
		must(server.Exec(t.Context(), "psql", "-U", "postgres", "-c", empty))(t)
		checkSharedPauses(t, database)
	})
}

// newPooledPostgres returns an empty database behind PgBouncer.
func newPooledPostgres(t *testing.T) sharedStore {
	pooler := startPgBouncer(t, "postgres", start(t, postgres))
	return sharedStore{plugin: "postgres", config: map[string]any{"url": postgresURL("postgres", pooler)}}
}

func checkSharedPauses(t *testing.T, database sharedStore) {
	oldShell := newShell(t, previous, database)
	todayShell := newShell(t, current, database)
	current.probe(t, "instance") // built first, so that the released instance does not run during the build

	old := startInstance(t, previous, "old", database)
	old.awaitRunning()
	today := startInstance(t, current, "today", database)
	today.awaitRunning()

	for _, jobs := range []string{"old/frequent today/frequent", "-all"} {
		for _, sh := range []struct{ pauses, resumes *shell }{{oldShell, todayShell}, {todayShell, oldShell}} {
			sh.pauses.run("pause " + jobs + " -why maintenance -yes")
			paused := time.Now().UnixMilli()
			old.checkPaused(paused)
			today.checkPaused(paused)

			sh.resumes.run("resume " + jobs + " -yes")
			old.awaitRunning()
			today.awaitRunning()
		}
	}

	// Roll back during a pause. The jobs of the instance "later" have no marks, so only the record pauses them.
	todayShell.run("pause -all -why rollback")
	paused := time.Now().UnixMilli()
	today.stop()
	old.stop()
	rolledBack := startInstance(t, previous, "today", database)
	later := startInstance(t, previous, "later", database)
	rolledBack.checkPaused(paused)
	later.checkPaused(paused)

	oldShell.run("resume -all")
	rolledBack.awaitRunning()
	later.awaitRunning()
}

// TestReleasedResumeAll checks the other ways in which the previous release ends a pause of all jobs
// that today's command began.
func TestReleasedResumeAll(t *testing.T) {
	t.Parallel()
	for name, resume := range map[string]func(t *testing.T, database sharedStore){
		"library": func(t *testing.T, database sharedStore) {
			startInstance(t, previous, "old", database).call("ResumeAll")
		},
		"plugin": func(t *testing.T, database sharedStore) {
			sh := newShell(t, current, database)
			sh.plugin = previous.plugin(t, "sqlite")
			sh.run("resume -all")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			database := newSQLite(t)
			sh := newShell(t, current, database)
			running := startInstance(t, current, "running", database)
			running.awaitRunning()

			sh.run("pause -all -why maintenance")
			running.checkPaused(time.Now().UnixMilli())

			resume(t, database)
			later := startInstance(t, current, "later", database) // its own jobs have no marks
			running.awaitRunning()
			later.awaitRunning()
		})
	}
}
