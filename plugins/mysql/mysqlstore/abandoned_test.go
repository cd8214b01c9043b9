package mysqlstore

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/record"
)

// TestIdleLimitOutlastsSteps checks the limit at each point at which a session becomes idle.
func TestIdleLimitOutlastsSteps(t *testing.T) {
	tab := openTable(t, withParameters(freshOptions(t), "wait_timeout=777"))
	check := func(when string) {
		t.Helper()
		var seconds int
		err := tab.use(t.Context(), func(conn *sql.Conn) error {
			return conn.QueryRowContext(t.Context(), "SELECT @@wait_timeout").Scan(&seconds)
		})
		if err != nil {
			testerr.Fatal(t, err)
		}
		if seconds != 60 {
			t.Errorf("%s: wait_timeout = %d, want 60", when, seconds)
		}
	}

	tab.pool.Reset()
	check("in a new session")

	if err := put(t, tab, `1`, func() {}); err != nil {
		testerr.Fatal(t, err)
	}
	check("after a commit")

	writeNothing := func([]record.Record, int64) ([]record.Record, error) { return nil, nil }
	if err := tab.Step(t.Context(), []string{"job.default.a"}, nil, writeNothing); err != nil {
		testerr.Fatal(t, err)
	}
	check("after a rollback")
}

// A connection whose request is lost must not keep its session, although its close is lost too.
func TestAbandonedSessionEnds(t *testing.T) {
	tier.Nightly(t, "the server ends the session after a minute")
	t.Parallel()
	options := freshOptions(t)
	dsn, err := mysql.ParseDSN(options["url"].(string))
	if err != nil {
		t.Fatal(err)
	}
	clog := testproxy.StartClog(t, dsn.Addr)
	dsn.Addr = clog.Addr()
	b := mustStart(t, with(options, "url", dsn.FormatDSN()))
	checkWorks(t, b)

	ended := clog.LoseNextRequest()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if answer, err := b.Claim(ctx, claimOf("lost")); err == nil {
		t.Fatalf("the lost claim = %+v, want an error", answer)
	}

	const margin = 30 * time.Second
	await.Within(t, "the end of the server's session", time.Minute+margin, func() bool { return len(ended) > 0 })
	checkWorks(t, b)
}

// holdLockingRead returns a url that leads to url's server through a proxy. After a function is stored in
// hold, the proxy calls it before it forwards the next locking read.
func holdLockingRead(t *testing.T, url string, hold *atomic.Pointer[func()]) string {
	t.Helper()
	dsn, err := mysql.ParseDSN(url)
	if err != nil {
		t.Fatal(err)
	}

	holdRequest := func(data []byte) (_ []byte, disconnect bool) {
		if !bytes.Contains(data, []byte("FOR UPDATE")) {
			return data, false
		}
		if wait := hold.Swap(nil); wait != nil {
			(*wait)()
		}
		return data, false
	}
	proxy := testproxy.Start(t, dsn.Addr, func() (requests, responses testproxy.Filter) { return holdRequest, nil })
	dsn.Addr = proxy.Addr()
	return dsn.FormatDSN()
}

func TestFinishCommitsAfterItsCallerGaveUp(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name     string
		jobs     int
		timeout  time.Duration
		borrowed bool
	}{
		{name: "one job", jobs: 1, timeout: callTimeout},
		{name: "one job with the host's margin", jobs: 1, timeout: callTimeout + 100*time.Millisecond},
		{name: "batch", jobs: 3, timeout: callTimeout},
		{name: "FromDB", jobs: 3, timeout: callTimeout, borrowed: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := freshOptions(t)
			var hold atomic.Pointer[func()]
			url := holdLockingRead(t, o["url"].(string), &hold)
			var b storekit.Backend
			if c.borrowed {
				b = mustStartOn(t, serviceDB(t, url), o)
			} else {
				b = mustStart(t, with(o, "url", url))
			}

			var finishes []store.FinishRequest
			for _, q := range backendtest.Claims(c.jobs, time.Now().UnixMilli()) {
				won := backendtest.MustClaim(t, b, q, store.VerdictWon)
				finishes = append(finishes, store.FinishRequest{Job: q.Job, Slot: q.Slot, Token: won.Token, Outcome: store.OutcomeSuccess})
			}

			// The caller gives up during the read, which the server receives only after the call has returned.
			ctx, giveUp := context.WithTimeout(t.Context(), c.timeout)
			defer giveUp()
			returned := make(chan struct{})
			hold.Store(new(func() {
				giveUp()
				<-returned
			}))
			results := b.(storekit.FinishBatcher).FinishBatch(ctx, finishes)
			close(returned)

			for i, q := range finishes {
				if err := results[i].Err; err == nil || errors.Is(err, store.ErrNotApplied) {
					t.Errorf("the finish of %s returned the error %v, want an unknown outcome", q.Job, err)
				}
				await.Until(t, "the success of "+q.Job+" is stored", func() bool {
					h, err := b.History(t.Context(), store.HistoryRequest{Job: q.Job, Limit: 1})
					return err == nil && len(h.Attempts) == 1 && h.Attempts[0].Status == store.StatusSuccess
				})
			}
		})
	}
}
