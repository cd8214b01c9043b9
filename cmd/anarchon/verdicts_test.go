//go:build linux || darwin

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"
	"golang.org/x/sync/errgroup"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// verdictCase is a state of a store, and what doctor and certify must conclude from it.
type verdictCase struct {
	name    string
	server  string   // a key of siteServers
	options []string // NAME=VALUE
	unused  bool     // no service has created the namespace
	byEnv   bool     // ANARCHON_NAMESPACE names the namespace, instead of the flag
	change  func(*site)

	want    int    // the exit code of both commands; the job must run if and only if it is 0
	mention string // in the output of both commands
	remedy  string // matches the option that certify advises; with it, the job must run
	nightly bool
}

// verdictCases lists each healthy store, followed by its damaged twins.
var verdictCases = []verdictCase{
	{name: "healthy, named by the environment, with create=false", server: "nats", byEnv: true, change: setOption("create=false")},
	{name: "healthy", server: "nats", nightly: true},
	{name: "unused", server: "nats", unused: true, nightly: true},
	{name: "mistyped namespace with create=false", server: "nats", unused: true, options: []string{"create=false"},
		want: cli.ExitFailed, mention: "typo"},
	{name: "max_age cut, named by the environment", server: "nats", byEnv: true, change: cutMaxAge, want: cli.ExitFailed, mention: "max_age"},
	{name: "max_msgs", server: "nats", change: limitMessages, want: cli.ExitFailed, mention: "max_msgs"},
	{name: "claims stream deleted", server: "nats", change: deleteClaims, want: cli.ExitFailed, mention: "is gone"},
	{name: "history stream deleted", server: "nats", change: deleteHistory, mention: "_history, which holds", nightly: true},
	{name: "history stream deleted, with create=false", server: "nats", change: inOrder(deleteHistory, setOption("create=false")),
		want: cli.ExitFailed, mention: "_history, which holds", nightly: true},
	{name: "history stream deleted, and max_age cut", server: "nats", change: inOrder(deleteHistory, cutMaxAge),
		want: cli.ExitFailed, mention: "max_age"},
	{name: "subjects taken", server: "nats", unused: true, change: takeSubjects, want: cli.ExitFailed, mention: "already uses the subjects"},
	{name: "lease on claims", server: "nats", change: setOption("strategy=lease"), want: cli.ExitFailed, remedy: `strategy=\w+`},
	{name: "healthy lease", server: "nats", options: []string{"strategy=lease"}, nightly: true},
	{name: "claims on lease", server: "nats", options: []string{"strategy=lease"}, change: setOption("strategy=claims"),
		want: cli.ExitFailed, remedy: `strategy=\w+`},

	{name: "unused, with an ignored lease", server: "redis", options: []string{"strategy=stream-id"}, unused: true,
		change: addSetting("lease=30s"), mention: "ignores lease"},
	{name: "healthy claim-only", server: "redis", options: []string{"strategy=script"}, nightly: true},
	{name: "unused, clock behind", server: "redis", options: []string{"strategy=stream-id"}, unused: true,
		change: shiftClock(-2 * time.Minute), want: cli.ExitFailed, mention: "behind this machine's"},
	{name: "clock ahead", server: "redis", options: []string{"strategy=script"},
		change: shiftClock(2 * time.Minute), want: cli.ExitFailed, mention: "ahead of this machine's", nightly: true},
	{name: "window too short", server: "redis", options: []string{"strategy=idmp", "duration=23s"}, change: outgrowWindow,
		want: cli.ExitFailed, remedy: `duration=\w+`, nightly: true},
	{name: "healthy lease", server: "redis", nightly: true},
	{name: "wrong password", server: "redis", options: []string{"username=app", "password=wrong"}, unused: true, want: cli.ExitNoResult},
	{name: "allkeys-lru", server: "redis cache", change: evictAllKeys, want: cli.ExitFailed, mention: "allkeys-lru"},

	{name: "healthy", server: "rabbitmq", nightly: true},
	{name: "truncated log", server: "rabbitmq", unused: true, change: truncateLog, want: cli.ExitFailed, mention: "truncates", nightly: true},

	{name: "healthy", server: "postgres", options: []string{"schema=healthy"}, nightly: true},
	{name: "unlogged table", server: "postgres", options: []string{"schema=unlogged"},
		change: runSQL("ALTER TABLE unlogged.meta SET UNLOGGED"), want: cli.ExitFailed, mention: "not logged", nightly: true},

	{name: "healthy", server: "mysql", options: []string{"table=healthy"}, nightly: true},
	{name: "no transactions", server: "mysql", options: []string{"table=plain"}, unused: true,
		change: runSQL("CREATE TABLE plain (k INT) ENGINE = MyISAM"), want: cli.ExitFailed, mention: "InnoDB", nightly: true},

	{name: "healthy directory of crontabs", server: "sqlite", change: useDirectory(""), nightly: true},
	{name: "invalid file in a directory", server: "sqlite", change: useDirectory("61 * * * * root true\n"),
		want: cli.ExitFailed, mention: "would skip 1 of the files"},
}

// doctor and certify pass a store if and only if two instances then run a job on it, each slot once.
func TestVerdictsMatchInstances(t *testing.T) {
	if testing.Short() {
		t.Skip("starts servers and instances")
	}
	t.Parallel()
	servers := newServerPool(t)

	// The cases mostly wait, so more of them run together than t.Parallel would allow.
	var running errgroup.Group
	running.SetLimit(5)
	for i, c := range verdictCases {
		running.Go(func() error {
			t.Run(c.server+"/"+c.name, func(t *testing.T) {
				if c.nightly {
					tier.Nightly(t, "needs a further server or measurement")
				}
				c.check(servers.newSite(t, c.server, fmt.Sprint("shop", i)))
			})
			return nil
		})
	}
	running.Wait()
}

func (c verdictCase) check(s *site) {
	t := s.t
	s.byEnv = c.byEnv
	for _, option := range c.options {
		s.set(option)
	}
	if !c.unused {
		s.createNamespace()
	}
	if c.change != nil {
		c.change(s)
	}

	report, messages := s.run(c.want, "certify", "-scaled", "4s", "-json")
	wantText(t, report+messages, c.mention)
	out, errs := s.run(c.want, "doctor")
	wantText(t, out+errs, c.mention)

	if c.want == cli.ExitOK {
		wantChecked := []string{s.namespace}
		if c.unused {
			wantChecked = nil
			wantText(t, out, "The store is empty") // certify has not created it
		}
		wantCheckedNamespaces(t, report, wantChecked)
		s.wantEachSlotOnce()
		return
	}

	s.wantNoRun()
	if c.remedy == "" {
		return
	}

	option := regexp.MustCompile(c.remedy).FindString(report)
	if option == "" {
		t.Fatalf("certify advises no option like %s:\n%s", c.remedy, report)
	}
	if command := regexp.MustCompile(`HSET '(.+?)' memory '(.+?)'`).FindStringSubmatch(report); command != nil {
		s.exec("redis-cli", "-e", "hset", command[1], "memory", command[2])
	}
	s.set(option)
	s.run(cli.ExitOK, "doctor")
	s.wantEachSlotOnce()
}

func wantCheckedNamespaces(t *testing.T, report string, want []string) {
	t.Helper()
	var got struct{ CheckedNamespaces []string }
	if err := json.Unmarshal([]byte(report), &got); err != nil {
		t.Fatalf("certify printed no report: %v\n%s", err, report)
	}
	if !slices.Equal(got.CheckedNamespaces, want) {
		t.Errorf("checkedNamespaces = %q, want %q", got.CheckedNamespaces, want)
	}
}

// These are the cases in which certify differs from doctor, or does more.
func TestCertifyBesideService(t *testing.T) {
	tier.Nightly(t, "starts two servers for several measurements")
	t.Parallel()
	servers := newServerPool(t)

	t.Run("the store ignores a guarantee", func(t *testing.T) {
		s := servers.newSite(t, "redis", "ignoring")
		s.set("strategy=stream-id")
		addSetting("overlap=skip")(s)

		out, _ := s.run(cli.ExitOK, "doctor")
		wantText(t, out, "warning: the store is claim-only, so it ignores overlap=skip")
		out, _ = s.run(cli.ExitFailed, "certify")
		wantText(t, out, "REFUSED", "ignores overlap=skip")
	})

	t.Run("the environment names a missing namespace", func(t *testing.T) {
		s := servers.newSite(t, "redis", "mistyped")
		s.byEnv = true

		report, _ := s.run(cli.ExitOK, "certify", "-json")
		wantText(t, report, "which no service has used", `"wroteInto": "default-certify-`)
		wantCheckedNamespaces(t, report, nil)

		_, errs := s.run(cli.ExitFailed, "certify", "-config", "create=false")
		wantText(t, errs, `"mistyped" does not exist`)
	})

	t.Run("the environment names an unreadable namespace", func(t *testing.T) {
		s := servers.newSite(t, "redis", "secret")
		s.createNamespace()
		s.byEnv = true
		s.useRedisUser("+@all", "~*default*")

		report, _ := s.run(cli.ExitOK, "certify", "-json")
		wantText(t, report, "which cannot be read")
		wantCheckedNamespaces(t, report, nil)
	})

	t.Run("the user can write only to temporary namespaces", func(t *testing.T) {
		s := servers.newSite(t, "redis", "shop")
		s.createNamespace()
		s.useRedisUser("+@all", "-hset", "~*", "(+@all ~*certify*)")

		s.run(cli.ExitOK, "doctor")
		s.run(cli.ExitFailed, "certify")
		s.run(cli.ExitFailed, "certify", "-config", "create=false")
		s.wantNoRun()
	})

	t.Run("the environment names a namespace that the user can only read", func(t *testing.T) {
		s := servers.newSite(t, "redis", "readable")
		s.createNamespace()
		s.byEnv = true
		s.useRedisUser("+@all", "-hset", "~*", "(+@all ~*default*)")

		out, errs := s.run(cli.ExitFailed, "certify")
		wantText(t, out+errs, "cannot run jobs")
		s.wantNoRun()
	})

	t.Run("-remove does not create a mistyped schema", func(t *testing.T) {
		s := servers.newSite(t, "postgres", "shop")
		s.set("schema=mistyped")
		s.set("create=false")

		if out, err := s.command("certify", "-remove", "shop-certify-0123456789ab").CombinedOutput(); err == nil {
			t.Errorf("certify -remove succeeded, want an error:\n%s", out)
		}
		if schemas := s.sql("SELECT nspname FROM pg_namespace"); strings.Contains(schemas, "mistyped") {
			t.Errorf("the schema was created despite create=false:\n%s", schemas)
		}
	})

	t.Run("an older schema is not upgraded", func(t *testing.T) {
		s := servers.newSite(t, "postgres", "shop")
		s.set("schema=older")
		s.createNamespace()
		s.sql("UPDATE older.meta SET value = '8' WHERE key = 'revision'")

		s.run(cli.ExitOK, "certify")
		wantText(t, s.sql("SELECT key || '=' || value FROM older.meta"), "revision=8")
	})
}

func setOption(option string) func(*site) { return func(s *site) { s.set(option) } }

func runSQL(statement string) func(*site) { return func(s *site) { s.sql(statement) } }

func addSetting(setting string) func(*site) {
	return func(s *site) { cmdtest.WriteFile(s.t, s.jobsPath(), tickCrontab(s.dir, setting, "")) }
}

// outgrowWindow lets the job run, so that it has state on the server, and then gives it a max-late
// for which the memory window is too short.
func outgrowWindow(s *site) {
	s.wantEachSlotOnce()
	crontab := strings.Replace(tickCrontab(s.dir, "", ""), "max-late=2s", "max-late=4s", 1)
	cmdtest.WriteFile(s.t, s.jobsPath(), crontab)
}

// useDirectory replaces the crontab with a directory of two files, and appends extra to the one that
// has the observed job.
func useDirectory(extra string) func(*site) {
	return func(s *site) {
		me, err := user.Current()
		s.must(err)

		s.must(os.Remove(s.jobsPath()))
		s.must(os.Mkdir(s.jobsPath(), 0o700))
		cmdtest.WriteFile(s.t, filepath.Join(s.jobsPath(), "other"), "@every 1s "+me.Username+" true\n")
		cmdtest.WriteFile(s.t, filepath.Join(s.jobsPath(), "tick"), tickCrontab(s.dir, "", me.Username)+extra)
	}
}

func cutMaxAge(s *site) {
	s.editClaimsStream(func(c *jetstream.StreamConfig) {
		c.MaxAge = 2 * time.Second
		c.Duplicates = time.Second // the server requires it to be within MaxAge
	})
}

func limitMessages(s *site) {
	s.editClaimsStream(func(c *jetstream.StreamConfig) { c.MaxMsgs = 10 })
}

func inOrder(changes ...func(*site)) func(*site) {
	return func(s *site) {
		for _, change := range changes {
			change(s)
		}
	}
}

func deleteHistory(s *site) {
	s.must(s.jetStream().DeleteStream(s.t.Context(), "anarchon_"+s.namespace+"_history"))
}

func deleteClaims(s *site) { s.must(s.jetStream().DeleteStream(s.t.Context(), s.claimsStream())) }

func takeSubjects(s *site) {
	config := jetstream.StreamConfig{Name: "audit", Subjects: []string{"anarchon." + s.namespace + ".>"}}
	_, err := s.jetStream().CreateStream(s.t.Context(), config)
	s.must(err)
}

func evictAllKeys(s *site) {
	s.exec("redis-cli", "-e", "config", "set", "maxmemory-policy", "allkeys-lru")
}

// shiftClock changes the time that the Redis plugin's scripts see. A container shares the host's
// clock, so the site gets a build of the plugin that adds the offset to the reply of TIME.
func shiftClock(offset time.Duration) func(*site) {
	return func(s *site) {
		const source = "../../plugins/redis/redisstore/lua/clock.lua"
		script, err := os.ReadFile(source)
		s.must(err)

		shifted := fmt.Sprintf("%snow = now + %d\n", script, offset.Milliseconds())
		s.rebuildPlugin(source, shifted)
	}
}

// truncateLog sets a policy that keeps only the end of the RabbitMQ log, and fills the log until the
// broker has applied the policy.
func truncateLog(s *site) {
	queue := "anarchon.log." + s.namespace
	const policy = `{"max-length-bytes":100000,"stream-max-segment-size-bytes":50000}`
	s.exec("rabbitmqctl", "set_policy", "short", "^"+regexp.QuoteMeta(queue)+"$", policy, "--apply-to", "streams")
	s.createNamespace()

	conn, err := amqp.Dial(s.plugin.Value("url"))
	s.must(err)
	defer conn.Close()
	channel, err := conn.Channel()
	s.must(err)

	await.Until(s.t, "the log to be truncated", func() bool {
		record := fmt.Sprintf(`{"format":1,"writer":"filler","sentAt":%d}`, time.Now().UnixMilli()) + strings.Repeat(" ", 60_000)
		s.must(channel.Publish("", queue, false, false, amqp.Publishing{Body: []byte(record)}))

		_, err := s.plugin.With("namespace", s.namespace).Describe(s.t.Context())
		return err != nil && strings.Contains(err.Error(), "truncates")
	})
}
