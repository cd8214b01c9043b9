package mysqlstore

import (
	"context"
	"database/sql"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

// newPool returns a fixture that still lacks its backend, and the url that leads through its link.
func newPool(t *testing.T, url string) (backendtest.Pool, string) {
	t.Helper()
	c, err := mysql.ParseDSN(url)
	if err != nil {
		t.Fatal(err)
	}
	l := backendtest.NewLink(t, c.Addr)
	c.Addr = l.Addr()
	return backendtest.Pool{Link: l, EndIfStalled: endIfStalled}, c.FormatDSN()
}

func TestPoolGrowsShrinksAndCloses(t *testing.T) {
	t.Parallel()
	o := freshOptions(t)
	p, linked := newPool(t, o["url"].(string))
	const poolSize = 4
	p.Backend = mustStart(t, with(o, "url", linked, "poolSize", poolSize))
	p.GrowsShrinksAndCloses(t, 50*time.Millisecond, poolSize, poolSize)
}

func TestOneConnectionServesAllCalls(t *testing.T) {
	t.Parallel()
	o := freshOptions(t)
	url, user := o["url"].(string), "u"+o["table"].(string)
	a := newAdmin(t, url)
	a.exec("CREATE USER " + user + " IDENTIFIED BY 'one' WITH MAX_USER_CONNECTIONS 1")
	defer a.exec("DROP USER " + user)
	a.exec("GRANT ALL ON " + o["table"].(string) + " TO " + user)

	p, linked := newPool(t, urlForUser(t, url, user, "one"))
	p.Backend = mustStart(t, with(o, "url", linked))
	p.OneConnectionServesAllCalls(t, 10*time.Millisecond)
}

func TestTimeoutKeepsConnection(t *testing.T) {
	t.Parallel()
	for _, form := range []string{"New", "FromDB"} {
		t.Run(form, func(t *testing.T) {
			t.Parallel()
			o := freshOptions(t)
			p, linked := newPool(t, o["url"].(string))
			if form == "New" {
				p.Backend = mustStart(t, with(o, "url", linked))
			} else {
				db := serviceDB(t, linked)
				db.SetMaxOpenConns(2) // the backend never keeps the only connection
				db.SetMaxIdleConns(2)
				p.Backend = mustStartOn(t, db, o)
			}
			p.TimeoutKeepsConnection(t)
		})
	}
}

// Without a ping, the claim would be sent on the silent connection, and fail. With several hosts,
// the driver's connection is wrapped in a primaryConn, which must pass the ping on.
func TestSilentIdleConnectionIsReplaced(t *testing.T) {
	t.Parallel()
	for name, hosts := range map[string]int{"one host": 1, "two hosts": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := freshOptions(t)
			dsn, err := mysql.ParseDSN(o["url"].(string))
			if err != nil {
				t.Fatal(err)
			}

			var links []*backendtest.Link
			var addrs []string
			for range hosts {
				link := backendtest.NewLink(t, dsn.Addr)
				links = append(links, link)
				addrs = append(addrs, link.Addr())
			}
			url := "mysql://" + strings.Join(addrs, ",") + "/" + dsn.DBName
			b := mustStart(t, with(o, "url", url, "username", dsn.User, "password", dsn.Passwd))

			for _, link := range links {
				link.Silence()
			}
			time.Sleep(pingAfter) // the idle time is the condition

			ctx, cancel := context.WithTimeout(t.Context(), callTimeout)
			defer cancel()
			if _, err := b.Claim(ctx, claimOf("a")); err != nil {
				t.Errorf("claim: %v; want a response on a new connection", err)
			}
		})
	}
}

func mustStartOn(t *testing.T, db *sql.DB, o map[string]any) storekit.Backend {
	t.Helper()
	b, err := startOn(t, db, map[string]any{"table": o["table"]})
	if err != nil {
		testerr.Fatal(t, err)
	}
	return b
}

// exhaust takes every free connection of db, and returns a function that releases them.
func exhaust(t *testing.T, db *sql.DB) (release func()) {
	t.Helper()
	var taken []*sql.Conn
	for s := db.Stats(); s.InUse < s.MaxOpenConnections; s = db.Stats() {
		conn, err := db.Conn(t.Context())
		if err != nil {
			testerr.Fatal(t, err)
		}
		taken = append(taken, conn)
	}
	return func() {
		for _, conn := range taken {
			conn.Close()
		}
	}
}

func TestFromDBRenewsWhilePoolIsExhausted(t *testing.T) {
	t.Parallel()
	o := freshOptions(t)
	db := serviceDB(t, o["url"].(string)+unusualParameters)
	db.SetMaxOpenConns(3)
	before := sessionOf(t, db)
	b := mustStartOn(t, db, o)

	isIdle := func() bool { return db.Stats().InUse == 0 }
	backendtest.RenewsWhilePoolIsExhausted(t, b, func() func() { return exhaust(t, db) }, isIdle)
	checkSession(t, db, before)
}

func TestFromDBResumesAfterSilentFailover(t *testing.T) {
	t.Parallel()
	o := freshOptions(t)
	c, err := mysql.ParseDSN(o["url"].(string))
	if err != nil {
		t.Fatal(err)
	}

	backendtest.ResumesAfterSilentFailover(t, c.Addr, func(addr string) store.Store {
		c.Addr = addr
		db := serviceDB(t, c.FormatDSN())
		db.SetMaxOpenConns(backendtest.IdleConnections)
		db.SetMaxIdleConns(backendtest.IdleConnections)
		b := mustStartOn(t, db, o)
		release := exhaust(t, db) // opens all connections, which are then idle
		release()
		return b
	})
}

// A full batch takes one commit, even after a wait for a connection that exceeds the lock timeout.
func TestQueuedBatchTakesOneCommit(t *testing.T) {
	t.Parallel()
	o := freshOptions(t)
	db := serviceDB(t, o["url"].(string))
	b := mustStartOn(t, db, o).(storekit.ClaimBatcher)

	before := commitsOf(t, db)
	release := exhaust(t, db)
	time.AfterFunc(1500*time.Millisecond, release)
	for _, r := range b.ClaimBatch(t.Context(), backendtest.Claims(fullBatch, time.Now().UnixMilli())) {
		if r.Err != nil {
			testerr.Fatal(t, r.Err)
		}
	}

	if n := commitsOf(t, db) - before; n != 1 {
		t.Errorf("a batch of %d claims took %d commits; want 1", fullBatch, n)
	}
}

// commitsOf returns the number of commits on the only connection of db.
func commitsOf(t *testing.T, db *sql.DB) (n int) {
	t.Helper()
	var name string
	if err := db.QueryRow("SHOW SESSION STATUS LIKE 'Com_commit'").Scan(&name, &n); err != nil {
		testerr.Fatal(t, err)
	}
	return n
}
