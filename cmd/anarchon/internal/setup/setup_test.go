package setup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/bundled"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/storekit"
)

const testSecret = "s3cret/?"

// storeSetup runs "anarchon store setup" and returns what it prints.
func storeSetup(t *testing.T, args ...string) (string, error) {
	t.Helper()
	cmd := Command()
	cmd.SilenceUsage = true
	cmd.SilenceErrors = true
	var out bytes.Buffer
	cmd.SetOut(&out)
	cmd.SetArgs(cli.LongFlags(append([]string{"setup"}, args...)))
	err := cmd.ExecuteContext(t.Context())
	return out.String(), err
}

func TestStoreSetupPrints(t *testing.T) {
	out, err := storeSetup(t, "postgres", "-config", "schema=jobs", "-role", "billing")
	if err != nil {
		t.Fatal(err)
	}
	want, err := postgresstore.SetupSQL("jobs", "billing")
	if err != nil || out != want {
		t.Errorf("output:\n%s\nwant\n%s%v", out, want, err)
	}

	out, err = storeSetup(t, "postgres", "-print")
	if err != nil {
		t.Fatalf("without options: %v", err)
	}
	for _, want := range []string{`CREATE SCHEMA "anarchon"`, "-- GRANT SELECT ON"} {
		if !strings.Contains(out, want) {
			t.Errorf("without options, the script lacks %q:\n%s", want, out)
		}
	}
}

func TestStoreSetupBadInput(t *testing.T) {
	// Without a URL, a -run that is wrongly accepted would change the developer's own database.
	noServer := "url=postgres:///none?host=" + url.QueryEscape(t.TempDir())

	for name, c := range map[string]struct {
		args []string
		want string
	}{
		"no plugin":      {nil, "name one plugin, give its path, or give -store URL"},
		"another plugin": {[]string{"redis"}, "redis has nothing to set up"},
		"no such plugin": {[]string{"postgress"}, `does not support plugin "postgress"`},
		"both":           {[]string{"postgres", "-run", "-config", noServer, "-print"}, "exclude each other"},
		"no pair":        {[]string{"postgres", "-config", "schema"}, "not key=value"},
		"no such option": {[]string{"postgres", "-config", "shema=x"}, `did you mean "schema"`},
		"no such file":   {[]string{"postgres", "-config", "url=@/no/such/file"}, "/no/such/file"},
		"bad schema":     {[]string{"postgres", "-config", "schema=a b"}, "schema"},
		"bad role":       {[]string{"postgres", "-role", strings.Repeat("r", 64)}, "role"},
		"bad role, run":  {[]string{"postgres", "-run", "-config", noServer, "-role", strings.Repeat("r", 64)}, "1 to 63 bytes"},
	} {
		t.Run(name, func(t *testing.T) {
			out, err := storeSetup(t, c.args...)
			if err == nil || !strings.Contains(err.Error(), c.want) || out != "" {
				t.Errorf("got %v and %q; want an error with %q", err, out, c.want)
			}
		})
	}
}

// database is a PostgreSQL server with one role that owns schemas and one without privileges.
type database struct {
	t    *testing.T
	c    *containers.Container
	root string // the URL of the superuser
}

func newDatabase(t *testing.T) *database {
	t.Helper()
	d := &database{t: t, c: containertest.Start(t, containertest.Postgres(testSecret))}
	d.root = d.url("postgres")
	d.exec("CREATE ROLE owner LOGIN PASSWORD '" + testSecret + "'; GRANT CREATE ON DATABASE postgres TO owner")
	d.exec("CREATE ROLE app LOGIN PASSWORD '" + testSecret + "'")
	// Revoke the default privileges, as a careful administrator would.
	d.exec("ALTER DEFAULT PRIVILEGES FOR ROLE owner REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC")
	return d
}

func (d *database) url(role string) string {
	u := url.URL{Scheme: "postgres", User: url.UserPassword(role, testSecret), Host: d.c.Addr(), Path: "/postgres"}
	return u.String()
}

func (d *database) exec(sql string) {
	d.t.Helper()
	conn, err := pgx.Connect(d.t.Context(), d.root)
	if err != nil {
		testerr.Fatal(d.t, err)
	}
	defer conn.Close(context.Background())
	if _, err := conn.PgConn().Exec(d.t.Context(), sql).ReadAll(); err != nil {
		d.t.Fatalf("executing %s: %v", sql, err)
	}
}

// use opens the plugin as role and exercises the calls that a service makes.
func (d *database) use(role, schema string) error {
	d.t.Helper()
	cfg, err := storekit.ReadConfig(postgresstore.Info().Options, map[string]any{"url": d.url(role), "schema": schema})
	if err != nil {
		d.t.Fatal(err)
	}
	b := postgresstore.New(storekit.Env{Logger: slog.New(slog.DiscardHandler)})
	if err := b.Configure(d.t.Context(), cfg); err != nil {
		return err
	}
	defer b.Close(context.Background())

	now := time.Now().UnixMilli()
	won, err := b.Claim(d.t.Context(), store.ClaimRequest{
		Job: "j", Slot: now, ID: store.NewClaimID(), Instance: "a", Reason: store.ReasonScheduled, Lease: time.Minute,
		MaxEarly: time.Minute, MaxLate: time.Minute, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 1,
	})
	if err != nil || won.Verdict != store.VerdictWon {
		return fmt.Errorf("claim: %+v, %w", won, err)
	}

	beat, err1 := b.Heartbeat(d.t.Context(), store.HeartbeatRequest{Job: "j", Slot: now, Token: won.Token, Lease: time.Minute})
	end, err2 := b.Finish(d.t.Context(), store.FinishRequest{Job: "j", Slot: now, Token: won.Token, Outcome: store.OutcomeSuccess})
	if err := errors.Join(err1, err2); err != nil || !beat.Renewed || !end.Recorded {
		return fmt.Errorf("renewed %v, recorded %v: %w", beat.Renewed, end.Recorded, err)
	}
	return nil
}

// mustNotOwn checks that the role can change nothing but rows.
func (d *database) mustNotOwn(role, schema string) {
	d.t.Helper()
	conn, err := pgx.Connect(d.t.Context(), d.url(role))
	if err != nil {
		testerr.Fatal(d.t, err)
	}
	defer conn.Close(context.Background())

	const insufficientPrivilege = "42501" // an SQLSTATE
	for _, sql := range []string{
		"CREATE TABLE " + schema + ".mine (id int)", "DROP TABLE " + schema + ".attempt", "TRUNCATE " + schema + ".attempt",
		"DELETE FROM " + schema + ".job", "UPDATE " + schema + ".meta SET value = '9'", "CREATE SCHEMA mine",
	} {
		if _, err := conn.Exec(d.t.Context(), sql); err == nil || !strings.Contains(err.Error(), insufficientPrivilege) {
			d.t.Errorf("role %s may %s: %v", role, sql, err)
		}
	}
}

// An owner sets up a schema with the script or with -run. A role without the CREATE privilege gets
// instructions before the setup and works after it.
func TestStoreSetup(t *testing.T) {
	t.Parallel()
	d := newDatabase(t)
	ownerURLFile := filepath.Join(t.TempDir(), "url")
	if err := os.WriteFile(ownerURLFile, []byte(d.url("owner")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	ways := map[string]func(schema string) (string, error){
		"printed": func(schema string) (string, error) {
			script, err := storeSetup(t, "postgres", "-config", "schema="+schema, "-role", "app")
			if err != nil {
				return "", err
			}
			return d.c.Exec(t.Context(), "sh", "-c",
				fmt.Sprintf("PGPASSWORD='%s' psql -v ON_ERROR_STOP=1 -h 127.0.0.1 -U owner postgres <<'EOF'\n%s\nEOF", testSecret, script))
		},
		"run": func(schema string) (string, error) {
			return storeSetup(t, "postgres", "-run", "-config", "url=@"+ownerURLFile, "-config", "schema="+schema, "-role", "app")
		},
	}

	for name, way := range ways {
		t.Run(name, func(t *testing.T) {
			d := &database{t: t, c: d.c, root: d.root}
			schema := "by_" + name
			err := d.use("app", schema)
			for _, want := range []string{"anarchon store setup postgres", "GRANT CREATE ON DATABASE"} {
				if err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("before the setup: %v; want an error with %q", err, want)
				}
			}

			out, err := way(schema)
			if err != nil {
				t.Fatalf("setup: %v\n%s", err, out)
			}
			if err := d.use("app", schema); err != nil {
				t.Error(err)
			}
			d.mustNotOwn("app", schema)
		})
	}

	t.Run("advice", func(t *testing.T) { testPostgresAdvice(t, &database{t: t, c: d.c, root: d.root}) })
	t.Run("again", func(t *testing.T) {
		out, err := storeSetup(t, "postgres", "-run", "-config", "url=@"+ownerURLFile, "-config", "schema=by_run")
		if err != nil {
			t.Fatalf("setup: %v\n%s", err, out)
		}
		for _, want := range []string{`"by_run" is set up`, `GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA "by_run" TO "NAME"`} {
			if !strings.Contains(out, want) {
				t.Errorf("the output lacks %q:\n%s", want, out)
			}
		}
	})

	t.Run("refused", func(t *testing.T) {
		// Each case needs its own schema, because the schema is created before the unknown role is
		// detected.
		for name, c := range map[string]struct{ url, schema, role, want string }{
			"no right":     {d.url("app"), "new_a", "app", "GRANT CREATE ON DATABASE"},
			"no such role": {d.url("owner"), "new_b", "nobody", "create the role first"},
			"no password":  {strings.Replace(d.url("owner"), url.QueryEscape(testSecret), "s3cret-wrong", 1), "new_c", "app", "check user and password"},
		} {
			begin := time.Now()
			_, err := storeSetup(t, "postgres", "-run", "-config", "url="+c.url, "-config", "schema="+c.schema, "-role", c.role)
			if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "s3cret") {
				t.Errorf("%s: %v; want an error with %q and no secret", name, err, c.want)
			}
			if took := time.Since(begin); took > 5*time.Second {
				t.Errorf("%s: took %v, want at most 5s", name, took)
			}
		}
	})
}

func TestEveryBundledStoreIsListed(t *testing.T) {
	withSetup := slices.Collect(maps.Keys(provisioners))
	bundled.WantAll(t, "../../../..", "provisioners or selfProvisioning", slices.Concat(withSetup, selfProvisioning))
}
