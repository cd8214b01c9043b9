package mysqlstore

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/testlog"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestRestore restores a dump into a new database beside running backends. The restore must succeed,
// and a job that is paused in the dump must not run at any point.
func TestRestore(t *testing.T) {
	c := privateServer(t, containers.Spec{Image: "mariadb-11.8"})
	shell := func(script string) {
		t.Helper()
		if out, err := c.Exec(t.Context(), "sh", "-ec", script); err != nil {
			testerr.Fatal(t, errors.Join(err, errors.New(out)))
		}
	}

	a := newAdmin(t, serverURL(c))
	a.exec("CREATE USER app IDENTIFIED BY 'pw'")
	a.exec("GRANT ALL ON jobs.* TO app")
	const login = " --host=127.0.0.1 --user=app --password=pw jobs"

	log := &testlog.Buffer{}
	open := func(factory storekit.Factory, options map[string]any) storekit.Backend {
		b := factory(storekit.Env{Logger: slog.New(slog.NewTextHandler(log, nil))})
		if err := b.Configure(t.Context(), backendtest.Config(t, b.Info(), options)); err != nil {
			testerr.Fatal(t, err)
		}
		t.Cleanup(func() { b.Close(t.Context()) })
		return b
	}
	url := urlForUser(t, serverURL(c), "app", "pw")
	backends := []storekit.Backend{open(New, map[string]any{"url": url}), open(FromDB(serviceDB(t, url)), nil)}
	// With several hosts, a check of the hosts inserts the primary record.
	several := openTable(t, map[string]any{"url": "mysql://app:pw@" + c.Addr() + "," + testproxy.Start(t, c.Addr(), nil).Addr() + "/jobs"})

	checkCallsFail := func(reason string) {
		t.Helper()
		errs := []error{put(t, several, "1", func() {})}
		for _, b := range backends {
			_, err := b.Claim(t.Context(), claimOf("paused"))
			errs = append(errs, err)
		}

		for i, err := range errs {
			endIfStalled(t, err)
			if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), reason) {
				t.Fatalf("backend %d: got %v; want an error with %q", i, err, reason)
			}
		}
		recheckHosts(t, several)
	}

	// Dump a store with a paused job, and then lose the database.
	await.Answer(t, backends[0].(store.Pauser).Pause, store.PauseRequest{Job: "paused", Until: store.Forever, By: "operator"})
	shell("mariadb-dump --single-transaction" + login + " >/tmp/dump")
	a.exec("DROP DATABASE jobs")
	a.exec("CREATE DATABASE jobs")
	checkCallsFail("the table is missing")
	time.Sleep(2 * restoreDelay) // no backend may create the table meanwhile
	checkCallsFail("the table is missing")

	// Restore the dump in two parts. The first creates the table, and stops before it is locked and
	// filled.
	shell("sed '/^LOCK TABLES/,$d' /tmp/dump | mariadb" + login)
	checkCallsFail("in the middle of a restore")
	shell("sed '/^DROP TABLE/d; /^CREATE TABLE/,/ENGINE=/d' /tmp/dump | mariadb" + login) // the rest of the dump

	for _, b := range backends {
		if got := await.Answer(t, b.Claim, claimOf("paused")); !got.Paused {
			t.Errorf("a claim after the restore = %+v; want a refusal because of the pause", got)
		}
		checkWorks(t, b)
	}
	if n := log.Count("the MySQL table is missing"); n != len(backends) {
		t.Errorf("%d backends logged the missing table %d times; want once each", len(backends), n)
	}
}

// TestDataLoss checks that a start creates a lost table, and that running backends then continue.
func TestDataLoss(t *testing.T) {
	o := freshOptions(t)
	database := o["table"].(string) // a unique name
	a := newAdmin(t, o["url"].(string))
	a.exec("CREATE DATABASE " + database)
	t.Cleanup(func() { a.exec("DROP DATABASE " + database) })
	url := o["url"].(string)
	url = url[:strings.LastIndexByte(url, '/')+1] + database
	loseData := func() {
		a.exec("DROP DATABASE " + database)
		a.exec("CREATE DATABASE " + database)
	}

	for name, open := range map[string]func(*testing.T, map[string]any) (storekit.Backend, error){
		"New": func(t *testing.T, o map[string]any) (storekit.Backend, error) { return start(t, with(o, "url", url)) },
		"FromDB": func(t *testing.T, o map[string]any) (storekit.Backend, error) {
			return startOn(t, serviceDB(t, url), o)
		},
	} {
		t.Run(name, func(t *testing.T) {
			service, err := open(t, nil)
			if err != nil {
				testerr.Fatal(t, err)
			}
			reader, err := open(t, with(nil, "create", false))
			if err != nil {
				testerr.Fatal(t, err)
			}

			loseData()
			_, err = reader.Claim(t.Context(), claimOf("a"))
			if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "the table is missing") {
				t.Errorf("a claim with create=false: got %v; want the missing table", err)
			}
			if _, err := open(t, with(nil, "create", false)); err == nil {
				t.Error("a backend with create=false opened without a table")
			}

			fresh, err := open(t, nil)
			if err != nil {
				testerr.Fatal(t, err)
			}
			checkWorks(t, fresh)
			checkWorks(t, service)
			await.Answer(t, reader.Claim, claimOf("a"))
			checkWorks(t, reader)
		})
	}
}
