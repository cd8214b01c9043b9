package mysqlstore

import (
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/record"
)

// fakeTiDB is a proxy that makes MariaDB imitate the locks of TiDB, by rewriting statements. SKIP LOCKED
// locks nothing, and neither does FOR UPDATE unless the session's mode is pessimistic.
type fakeTiDB struct {
	*testproxy.Proxy
	url     string
	version string      // the version that the server reports
	mode    string      // the transaction mode of a new session
	isOff   atomic.Bool // new connections reach the unchanged server
}

func newFakeTiDB(t *testing.T, url, version, mode string) *fakeTiDB {
	t.Helper()
	if !strings.Contains(newAdmin(t, url).value("SELECT @@version"), "MariaDB") {
		t.Skip("the imitation of TiDB needs MariaDB")
	}

	c, err := mysql.ParseDSN(url)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	target := c.Addr
	c.Addr = listener.Addr().String()
	f := &fakeTiDB{url: c.FormatDSN(), version: version, mode: mode}
	f.Proxy = testproxy.Serve(t, listener, func(conns *testproxy.Proxy, client net.Conn) {
		if server, err := conns.Dial(target); err == nil {
			defer server.Close()
			f.serve(client, server)
		}
	})
	return f
}

func (f *fakeTiDB) serve(client, server net.Conn) {
	go func() {
		defer client.Close()
		for b := packet(server); b != nil; b = packet(server) {
			_, _ = client.Write(b)
		}
	}()

	const comQuery, comPrepare = 0x03, 0x16
	isOn := !f.isOff.Load()
	mode := f.mode
	for b := packet(client); b != nil; b = packet(client) {
		isCommand := len(b) > 4 && b[3] == 0
		if isOn && isCommand && (b[4] == comQuery || b[4] == comPrepare) {
			query := f.rewrite(string(b[5:]), &mode)
			size := len(query) + 1
			b = append([]byte{byte(size), byte(size >> 8), byte(size >> 16), 0, b[4]}, query...)
		}
		_, _ = server.Write(b)
	}
}

var (
	setsMode      = regexp.MustCompile(`(?:SESSION )?tidb_txn_mode = '(\w*)'`)
	showsMode     = regexp.MustCompile(`SHOW (GLOBAL|SESSION) VARIABLES( WHERE .*'tidb_txn_mode'.*)`)
	skipsLocked   = regexp.MustCompile(`FOR UPDATE (/\*!\d* )?SKIP LOCKED( \*/)?`)
	mariaDBsOwn   = regexp.MustCompile(`/\*M!.*?\*/`)
	locksAnything = regexp.MustCompile(`FOR UPDATE( NOWAIT)?`)
)

// rewrite returns the query for MariaDB, and updates the session's mode.
func (f *fakeTiDB) rewrite(query string, mode *string) string {
	if match := setsMode.FindStringSubmatch(query); match != nil {
		*mode = match[1]
		query = setsMode.ReplaceAllString(query, "@unused = 0")
	}
	query = showsMode.ReplaceAllString(query, "SELECT * FROM (SELECT LOWER(variable_name) AS Variable_name, variable_value AS Value "+
		"FROM information_schema.${1}_VARIABLES UNION ALL SELECT 'tidb_txn_mode', @@tidb_txn_mode) AS v$2")
	query = strings.NewReplacer("@@tidb_txn_mode", "'"+*mode+"'", "@@version", "'"+f.version+"'", "@@hostname", "'tidb'").Replace(query)

	query = mariaDBsOwn.ReplaceAllString(query, "")
	query = skipsLocked.ReplaceAllString(query, "")
	if *mode != "pessimistic" {
		query = locksAnything.ReplaceAllString(query, "")
	}
	return query
}

// onBothPools runs test with the backend's own pool and with a service's pool. Its function open starts a
// backend that reaches the table of o through url.
func onBothPools(t *testing.T, test func(t *testing.T, o map[string]any, open func(url string) storekit.Backend)) {
	t.Run("New", func(t *testing.T) {
		t.Parallel()
		o := freshOptions(t)
		test(t, o, func(url string) storekit.Backend { return mustStart(t, with(o, "url", url)) })
	})
	t.Run("FromDB", func(t *testing.T) {
		t.Parallel()
		o := freshOptions(t)
		test(t, o, func(url string) storekit.Backend { return mustStartOn(t, serviceDB(t, url), o) })
	})
}

func TestTiDBLocksTheJobsOfABatch(t *testing.T) {
	for _, test := range []struct{ name, version, mode, product string }{
		{"default", "8.0.11-TiDB-v8.5.6", "pessimistic", "TiDB 8.5.6 as MySQL 8.0.11"},
		{"another version and the optimistic mode", "8.4.0", "", "TiDB as MySQL 8.4.0"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			onBothPools(t, func(t *testing.T, o map[string]any, open func(string) storekit.Backend) {
				b := open(newFakeTiDB(t, o["url"].(string), test.version, test.mode).url)
				checkBatchLocks(t, b, o)

				d, err := b.Describe(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				if d.Product != test.product {
					t.Errorf("Product = %q, want %q", d.Product, test.product)
				}
				if warnings := strings.Join(d.Warnings, "\n"); !strings.Contains(warnings, "the server is TiDB") {
					t.Errorf("Warnings = %q, want one that names TiDB", warnings)
				}
			})
		})
	}
}

func TestMigrationToTiDBNeedsNoRestart(t *testing.T) {
	t.Parallel()
	onBothPools(t, func(t *testing.T, o map[string]any, open func(string) storekit.Backend) {
		server := newFakeTiDB(t, o["url"].(string), "8.0.11-TiDB-v8.5.6", "optimistic")
		server.isOff.Store(true)
		b := open(server.url)
		checkWorks(t, b)

		server.isOff.Store(false)
		server.Disconnect()
		checkBatchLocks(t, b, o)
	})
}

// checkBatchLocks checks that a batch does not decide on a job whose row another transaction has locked.
// It claims slots that are taken. Such claims write nothing, so only the lock of the read can make them wait.
func checkBatchLocks(t *testing.T, b storekit.Backend, o map[string]any) {
	t.Helper()
	batcher := b.(backendtest.Batcher)
	claims := backendtest.Claims(2, time.Now().UnixMilli())
	winAll(t, batcher, claims)
	for i := range claims {
		claims[i].ID = store.NewClaimID()
	}

	newAdmin(t, o["url"].(string)).hold(fmt.Sprintf("SELECT k FROM %s WHERE k = 'job.default.j0' FOR UPDATE", o["table"]))
	results := batcher.ClaimBatch(t.Context(), claims)
	endIfStalled(t, results[0].Err)
	if !errors.Is(results[0].Err, record.ErrHeld) {
		t.Errorf("the claim of the locked job = %+v, want the error %v", results[0], record.ErrHeld)
	}
	if err := results[1].Err; err != nil {
		t.Errorf("the claim of the free job failed: %v", err)
	}
}
