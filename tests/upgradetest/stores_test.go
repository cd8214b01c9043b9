package upgradetest

import (
	"cmp"
	"maps"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/storekit"
)

// namespace is the namespace of the tests, and of the examples in the manual.
const namespace = "invoices"

// stores create an empty store and return its configuration, by plugin.
var stores = map[string]func(t *testing.T) map[string]any{
	"sqlite": func(t *testing.T) map[string]any {
		return map[string]any{"path": filepath.Join(t.TempDir(), "jobs.db")}
	},
	"redis": func(t *testing.T) map[string]any {
		c := start(t, containertest.Redis("--appendonly", "yes"))
		return map[string]any{"url": "redis://" + c.Addr()}
	},
	"postgres": func(t *testing.T) map[string]any {
		return map[string]any{"url": postgresURL("postgres", start(t, postgres))}
	},
	"mysql": func(t *testing.T) map[string]any {
		return map[string]any{"url": mysqlURL("root", start(t, mariadb))}
	},
	"nats": func(t *testing.T) map[string]any {
		c := start(t, containertest.NATS("-js", "-sd", "/data"))
		return map[string]any{"url": "nats://" + c.Addr()}
	},
	"rabbitmq": func(t *testing.T) map[string]any {
		c := start(t, containertest.RabbitMQ())
		return map[string]any{"url": "amqp://guest:guest@" + c.Addr() + "/"}
	},
}

var redisImage = containertest.Redis().Image

var mariadb = containertest.MariaDB("upgrade")

var mysql = containers.Spec{
	Image:   "mysql-9.7",
	Command: []string{"mysqld"},
	Port:    3306,
	Env:     map[string]string{"MYSQL_ROOT_PASSWORD": "upgrade", "MYSQL_DATABASE": "jobs"},
	Ready:   "port: 3306 ",
}

func mysqlURL(user string, c *containers.Container) string {
	return "mysql://" + user + ":upgrade@" + c.Addr() + "/jobs"
}

var postgres = containertest.Postgres("upgrade")

func postgresURL(role string, c *containers.Container) string {
	return "postgres://" + role + ":upgrade@" + c.Addr() + "/postgres"
}

// startPgBouncer starts a pooler in front of a server, for one role.
func startPgBouncer(t *testing.T, role string, server *containers.Container) *containers.Container {
	return start(t, containers.Spec{
		Image: "pgbouncer",
		Port:  6432,
		Env:   map[string]string{"SERVER_HOST": must(server.IP(t.Context()))(t), "POSTGRES_USER": role, "POSTGRES_PASSWORD": "upgrade"},
	})
}

func start(t *testing.T, spec containers.Spec) *containers.Container {
	t.Helper()
	skipIfShort(t)
	containers.NeedImage(t, spec.Image)

	c, err := containers.Start(t.Context(), spec)
	if err != nil {
		inconclusive.Fatalf(t, "the server did not start: %v", err)
	}
	t.Cleanup(func() {
		if err := c.Remove(); err != nil {
			testerr.Error(t, err)
		}
	})
	return c
}

// TestStoredData checks that the current plugins continue from the data that the released
// plugins wrote, in every strategy.
func TestStoredData(t *testing.T) {
	t.Parallel()
	for _, release := range releases {
		for _, plugin := range release.plugins(t) {
			t.Run(release.name+"/"+plugin, func(t *testing.T) {
				if release != previous {
					tier.Nightly(t, "builds an older release")
				}
				t.Parallel()
				newStore, ok := stores[plugin]
				if !ok {
					t.Fatalf("add %s to the map stores", plugin)
				}

				old := release.plugin(t, plugin)
				today := current.plugin(t, plugin)
				config := newStore(t)
				strategies := describe(t, old).Strategies
				if len(strategies) < 2 {
					strategies = []string{""}
				}

				for _, strategy := range strategies {
					t.Run(cmp.Or(strategy, "default"), func(t *testing.T) {
						options := maps.Clone(config)
						if strategy != "" {
							options["strategy"] = strategy
							options["namespace"] = "of_" + strategy
						}

						checkUpgrade(t, old, today, options, release == previous)
						if release == previous {
							checkExpiries(t, old, today, options)
						}
					})
				}
			})
		}
	}
}

// checkUpgrade writes runs with the old plugin and then opens the store with today's. The
// history must be unchanged, granted slots must stay granted, and the holder of a running
// run must be able to renew and finish it. If mayRollBack is true, the old plugin must
// then refuse the slot that today's plugin granted.
func checkUpgrade(t *testing.T, old, today string, config map[string]any, mayRollBack bool) {
	const job = "nightly report, é"
	slot := time.Now().Truncate(time.Second).UnixMilli()
	client := open(t, old, config)
	hasLeases := must(client.Describe(t.Context()))(t).Kind == store.KindLease
	claim := func(slot int64) store.ClaimRequest {
		return store.ClaimRequest{
			Job: job, Slot: slot, ID: store.NewClaimID(), Instance: "released", Reason: store.ReasonScheduled,
			Lease: time.Minute, MaxLate: time.Minute, MaxEarly: time.Minute, Overlap: store.OverlapAllow, MaxAttempts: 3, HistorySize: 100,
		}
	}

	// The old plugin writes three runs that have ended, and one that is still running.
	const stillRunning store.Outcome = 0
	var running store.ClaimRequest
	var token store.Token
	for i, outcome := range []store.Outcome{store.OutcomeSuccess, store.OutcomeFailed, store.OutcomeInterrupted, stillRunning} {
		running = claim(slot + int64(i)*1000)
		won := must(client.Claim(t.Context(), running))(t)
		if won.Verdict != store.VerdictWon {
			t.Fatalf("the old plugin returned %v, want a grant", won)
		}
		token = won.Token
		if outcome != stillRunning {
			must(client.Finish(t.Context(), store.FinishRequest{
				Job: job, Slot: running.Slot, Token: token, ID: running.ID, Outcome: outcome, Error: "as it was",
			}))(t)
		}
	}

	oldHistory := must(client.History(t.Context(), store.HistoryRequest{Job: job, Limit: 100}))(t).Attempts
	if err := client.Close(); err != nil {
		testerr.Fatal(t, err)
	}

	// Upgrade.
	client = open(t, today, config)
	newHistory := must(client.History(t.Context(), store.HistoryRequest{Job: job, Limit: 100}))(t).Attempts
	if len(oldHistory) != 4 || !reflect.DeepEqual(newHistory, oldHistory) {
		t.Errorf("the history is\n%+v\nthe old plugin wrote 4 runs and read\n%+v", newHistory, oldHistory)
	}

	for i := range int64(4) {
		if again := must(client.Claim(t.Context(), claim(slot+i*1000)))(t); again.Verdict == store.VerdictWon {
			t.Errorf("run %d was granted again", i+1)
		}
	}

	if hasLeases {
		beat := store.HeartbeatRequest{Job: job, Slot: running.Slot, Token: token, Lease: time.Minute}
		if !must(client.Heartbeat(t.Context(), beat))(t).Renewed {
			t.Error("the lease of the running run was not renewed")
		}
	}
	finish := store.FinishRequest{Job: job, Slot: running.Slot, Token: token, ID: running.ID, Outcome: store.OutcomeSuccess}
	if !must(client.Finish(t.Context(), finish))(t).Recorded {
		t.Error("the running run could not be finished")
	}

	// Grant a fifth slot, and roll back.
	next := slot + 4000
	if a := must(client.Claim(t.Context(), claim(next)))(t); a.Verdict != store.VerdictWon {
		t.Errorf("today's plugin returned %v for a new slot, want a grant", a)
	}
	if !mayRollBack {
		return
	}
	if a := must(open(t, old, config).Claim(t.Context(), claim(next)))(t); a.Verdict == store.VerdictWon {
		t.Error("after a rollback, the old plugin granted the slot that today's plugin had granted")
	}
}

// withNamespace returns a copy of config that names a namespace.
func withNamespace(config map[string]any) map[string]any {
	named := map[string]any{"namespace": namespace}
	maps.Copy(named, config)
	return named
}

func open(t *testing.T, plugin string, config map[string]any) *storekit.Client {
	t.Helper()
	c, err := storekit.Open(t.Context(), storekit.Plugin{Path: plugin, Config: withNamespace(config)})
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}
