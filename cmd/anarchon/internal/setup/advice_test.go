package setup

import (
	"context"
	"database/sql"
	"log/slog"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/testkit/advice"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/mysql/mysqlstore"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestMain acts as the command anarchon if it is called by that name, which saves a build.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) != "anarchon" {
		os.Exit(m.Run())
	}
	root := &cobra.Command{Use: "anarchon"}
	root.AddCommand(Command())
	cli.Main(root)
}

// runInShell runs an advised command with ownerURL in place of the word URL and in owner-url.txt.
func runInShell(t *testing.T, command, ownerURL string) {
	t.Helper()
	if !strings.Contains(command, "url=@owner-url.txt") && !strings.Contains(command, "-store URL") {
		t.Fatalf("the command names no server: %s", command)
	}

	dir := t.TempDir()
	self, err := os.Executable()
	if err == nil {
		err = os.Symlink(self, filepath.Join(dir, "anarchon"))
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "owner-url.txt"), []byte(ownerURL), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}

	cmd := exec.CommandContext(t.Context(), "sh", "-c", strings.Replace(command, "-store URL", `-store "$URL"`, 1))
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "URL="+ownerURL, "PATH="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("running %s: %v\n%s", command, err, out)
	}
}

// service starts backends as a service does, and logs to a file.
type service struct {
	t       *testing.T
	factory storekit.Factory
	options map[string]any
	log     *os.File
}

func newService(t *testing.T, factory storekit.Factory, options map[string]any) *service {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() })
	return &service{t: t, factory: factory, options: options, log: log}
}

func (s *service) newBackend() (storekit.Backend, storekit.Config) {
	b := s.factory(storekit.Env{Logger: slog.New(slog.NewTextHandler(s.log, nil))})
	cfg, err := storekit.ReadConfig(b.Info().Options, s.options)
	if err != nil {
		s.t.Fatal(err)
	}
	return b, cfg
}

// startError returns the error of a start.
func (s *service) startError() error {
	b, cfg := s.newBackend()
	err := b.Configure(s.t.Context(), cfg)
	if err == nil {
		b.Close(context.Background())
	}
	return err
}

// start returns a backend that has granted a run, and that is closed when the test ends.
func (s *service) start() storekit.Backend {
	s.t.Helper()
	b, cfg := s.newBackend()
	if err := b.Configure(s.t.Context(), cfg); err != nil {
		testerr.Fatal(s.t, err)
	}
	s.t.Cleanup(func() { b.Close(context.Background()) })
	s.awaitRun(b)
	return b
}

// claim claims a slot of a new job.
func (s *service) claim(b storekit.Backend) (store.ClaimAnswer, error) {
	id := store.NewClaimID()
	return b.Claim(s.t.Context(), store.ClaimRequest{
		Job: id.String(), Slot: time.Now().UnixMilli(), ID: id, Instance: "a", Reason: store.ReasonScheduled, Lease: time.Minute,
		MaxEarly: time.Hour, MaxLate: time.Hour, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 1,
	})
}

func (s *service) awaitRun(b storekit.Backend) {
	s.t.Helper()
	var answer store.ClaimAnswer
	await.Success(s.t, "a claim", func() (err error) {
		answer, err = s.claim(b)
		return err
	})
	if answer.Verdict != store.VerdictWon {
		s.t.Fatalf("claim = %+v; want a run", answer)
	}
}

// awaitAdvice claims until an error contains start, and returns the advice that starts there.
func (s *service) awaitAdvice(b storekit.Backend, start string) string {
	s.t.Helper()
	var err error
	await.Until(s.t, "an error with "+start, func() bool {
		_, err = s.claim(b)
		return err != nil && strings.Contains(err.Error(), start)
	})
	return advice.Copy(s.t, err, start)
}

// testPostgresAdvice follows each piece of advice as it appears in a log, or as doctor prints it if
// a name needs quotes.
func testPostgresAdvice(t *testing.T, d *database) {
	for _, c := range []struct {
		schema, role string
		needsQuotes  bool
	}{
		{"Cron-Jobs", "billing app@example.com", true},
		{"cron_jobs", "billing", false},
		{"order", "user", true}, // reserved words
	} {
		schema, role := `"`+c.schema+`"`, `"`+c.role+`"`
		d.exec("CREATE ROLE " + role + " LOGIN PASSWORD '" + testSecret + "'")
		s := newService(t, postgresstore.New, map[string]any{"url": d.url(c.role), "schema": c.schema, "namespace": "shop"})
		runSQL := func(err error, start string) {
			t.Helper()
			statements := advice.Copy(t, err, start)
			if refers := strings.Contains(statements, "anarchon doctor"); refers != c.needsQuotes {
				t.Errorf("%s refers to doctor: %t; want %t", statements, refers, c.needsQuotes)
			}
			if c.needsQuotes {
				statements = err.Error()[strings.Index(err.Error(), start):]
			}
			d.exec(statements)
		}

		// The setup command creates the schema before the first start, and again under a running service.
		runInShell(t, advice.Copy(t, s.startError(), "anarchon store"), d.url("owner"))
		b := s.start()

		d.exec("DROP SCHEMA " + schema + " CASCADE")
		runInShell(t, s.awaitAdvice(b, "anarchon store"), d.url("owner"))
		s.awaitRun(b)

		// Each fault prevents a start, and the advised SQL, which begins with start, repairs it.
		for _, fault := range []struct{ sql, start string }{
			{"REVOKE ALL ON " + schema + ".job, " + schema + ".attempt FROM " + role, "GRANT "},
			{"ALTER TABLE " + schema + ".meta DROP CONSTRAINT meta_pkey", "ALTER TABLE"},
			{"ALTER TABLE " + schema + ".attempt SET UNLOGGED", "ALTER TABLE"},
			{"ALTER TABLE " + schema + ".job ENABLE ROW LEVEL SECURITY", "CREATE POLICY"},
		} {
			d.exec(fault.sql)
			runSQL(s.startError(), fault.start)
			s.start().Close(t.Context())
		}
		b.Close(t.Context())

		// The role may not delete jobs, so Remove gives the statements for an administrator.
		remover, cfg := s.newBackend()
		err := remover.(storekit.Remover).Remove(t.Context(), cfg)
		remover.Close(t.Context())
		if err == nil || !strings.Contains(err.Error(), "DELETE FROM") {
			t.Fatalf("Remove without the privilege: %v; want an error with the statements", err)
		}
		d.exec(err.Error()[strings.Index(err.Error(), "DELETE FROM"):])
		d.exec("DO $$BEGIN ASSERT NOT EXISTS (SELECT FROM " + schema + ".job); END$$")

		// The role lacks a privilege on the database.
		d.exec("DROP SCHEMA " + schema + " CASCADE")
		runSQL(s.startError(), "GRANT CREATE")
		s.start().Close(t.Context())

		d.exec("REVOKE CONNECT ON DATABASE postgres FROM PUBLIC")
		runSQL(s.startError(), "GRANT CONNECT")
		s.start().Close(t.Context())
		d.exec("GRANT CONNECT ON DATABASE postgres TO PUBLIC")
	}
}

// TestMySQLAdvice follows each piece of advice as it appears in a log.
func TestMySQLAdvice(t *testing.T) {
	t.Parallel()
	spec := containertest.MariaDB("pw")
	delete(spec.Env, "MARIADB_DATABASE")
	c := containertest.Start(t, spec)
	admin, err := sql.Open("mysql", "root:pw@tcp("+c.Addr()+")/") // without a default database
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()

	runSQL := func(statements ...string) {
		t.Helper()
		for _, statement := range statements {
			if _, err := admin.ExecContext(t.Context(), statement); err != nil {
				t.Fatalf("executing %s: %v", statement, err)
			}
		}
	}
	urlOf := func(user string) string {
		return (&url.URL{Scheme: "mysql", User: url.UserPassword(user, "pw"), Host: c.Addr(), Path: "/my-shop"}).String()
	}

	const table, user = "`my-shop`.cron_jobs", "'billing app'"
	await.Success(t, "the server", func() error { return admin.PingContext(t.Context()) })
	runSQL("CREATE DATABASE `my-shop`", "CREATE USER "+user+" IDENTIFIED BY 'pw'", "GRANT SELECT ON `my-shop`.* TO "+user)
	s := newService(t, mysqlstore.New, map[string]any{"url": urlOf("billing app"), "table": "cron_jobs"})

	// The table does not exist yet.
	runInShell(t, advice.Copy(t, s.startError(), "anarchon store"), urlOf("root"))
	b := s.start()

	// A running service loses its privileges. Its error and the store's warning give the same GRANT.
	runSQL("REVOKE ALL ON " + table + " FROM " + user)
	grant := s.awaitAdvice(b, "GRANT ")

	reader, cfg := s.newBackend()
	if err := reader.Configure(t.Context(), cfg); err != nil {
		testerr.Fatal(t, err)
	}
	defer reader.Close(context.Background())
	if d, err := reader.Describe(t.Context()); err != nil || !strings.Contains(strings.Join(d.Warnings, "\n"), grant) {
		t.Errorf("the warnings are %q, %v; want %q", d.Warnings, err, grant)
	}

	runSQL(grant)
	s.awaitRun(b)

	// The table is dropped under a running service.
	runSQL("DROP TABLE " + table)
	command := s.awaitAdvice(b, "anarchon store")
	log, err := os.ReadFile(s.log.Name())
	if err != nil {
		t.Fatal(err)
	}
	if logged := advice.CopyFromLog(t, string(log), "anarchon store"); logged != command {
		t.Errorf("the log advises %q, and the error %q", logged, command)
	}
	runInShell(t, command, urlOf("root"))
	s.awaitRun(b)

	// The table has an engine without transactions.
	runSQL("ALTER TABLE " + table + " ENGINE = MyISAM")
	runSQL(advice.Copy(t, s.startError(), "ALTER TABLE"))
	s.start()
}
