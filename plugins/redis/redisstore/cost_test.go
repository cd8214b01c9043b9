package redisstore

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// Measures the server-side cost of each operation per strategy, in batches of 100 on full
// histories: bytes of append-only file (which equals replication traffic), CPU time, and RAM per
// stored run. docs/reference/benchmarks.md lists the figures. The limits here are about twice the
// machine-independent ones.
func TestCost(t *testing.T) {
	srv := startServer(t, "--appendonly", "yes", "--appendfsync", "no")
	c := driver(t, srv.url())
	const jobs, remembered, rounds = 100, 10, 20
	for _, strategy := range strategies {
		o := options{"url": srv.url(), "namespace": "cost-" + strategy, "strategy": strategy, "maxSize": remembered, "historySize": remembered}
		b := open(t, o.with(options{"callTimeout": "20s"}))
		first := claimNow("j").Slot - 3600_000

		var granted, refused, renewed, finished cost
		for round := range int64(rounds) {
			var claims []store.ClaimRequest
			for i := range jobs {
				q := claimOf(fmt.Sprint("reports/customer-", i), first+1000*round)
				q.MaxLate = 2 * time.Hour
				q.HistorySize = remembered
				q.Instance = "host-1.example-4711"
				claims = append(claims, q)
			}
			granted.start(t, c)
			answers := claimAll(t, b, claims, store.VerdictWon)
			granted.stop(t, c, jobs)

			if strategy == strategyLease {
				var qs []store.HeartbeatRequest
				for i, q := range claims {
					qs = append(qs, store.HeartbeatRequest{Job: q.Job, Slot: q.Slot, Token: answers[i].Token, Lease: time.Minute})
				}
				renewed.start(t, c)
				for _, r := range b.HeartbeatBatch(t.Context(), qs) {
					if r.Err != nil || !r.Answer.Renewed {
						t.Fatalf("heartbeat: %+v, %v", r.Answer, r.Err)
					}
				}
				renewed.stop(t, c, jobs)
			}

			var qs []store.FinishRequest
			for i, q := range claims {
				qs = append(qs, finishOf(q, answers[i], store.OutcomeSuccess))
				claims[i].ID = store.NewClaimID() // a competing claim that arrives later
			}
			finished.start(t, c)
			for _, r := range b.FinishBatch(t.Context(), qs) {
				if r.Err != nil || !r.Answer.Recorded {
					t.Fatalf("finish: %+v, %v", r.Answer, r.Err)
				}
			}
			finished.stop(t, c, jobs)

			refused.start(t, c)
			claimAll(t, b, claims, store.VerdictFinished)
			refused.stop(t, c, jobs)
		}

		memory := int64(0)
		keys := c.Scan(t.Context(), 0, string(b.keys)+"*", 1000).Iterator()
		for key := range keys.Vals(t.Context()) {
			n, err := c.MemoryUsage(t.Context(), key, 0).Result()
			if err != nil {
				testerr.Fatal(t, err)
			}
			memory += n
		}
		perRun := memory / (jobs * remembered)
		t.Logf("%-9s granted %v; refused %v; heartbeat %v; finish %v; %d B of memory per remembered run",
			strategy, &granted, &refused, &renewed, &finished, perRun)

		wantAtMost := func(what string, got, limit int64) {
			t.Helper()
			if got > limit {
				t.Errorf("%s: %s = %d B, want at most %d; see docs/reference/benchmarks.md", strategy, what, got, limit)
			}
		}
		wantAtMost("log per grant", granted.log(), 1200)
		wantAtMost("log per finish", finished.log(), 800)
		wantAtMost("log per heartbeat", renewed.log(), 500)
		wantAtMost("log per refused claim", refused.log(), 400)
		wantAtMost("memory per run", perRun, 800)
	}
}

func claimAll(t testing.TB, b *redisBackend, qs []store.ClaimRequest, want store.Verdict) (answers []store.ClaimAnswer) {
	t.Helper()
	for _, r := range b.ClaimBatch(t.Context(), qs) {
		if r.Err != nil || r.Answer.Verdict != want {
			t.Fatalf("claim: %+v, %v; want %v", r.Answer, r.Err, want)
		}
		answers = append(answers, r.Answer)
	}
	return answers
}

// cost accumulates the server resources that calls have used.
type cost struct {
	n     int
	bytes int64
	work  time.Duration
}

func (c *cost) start(t testing.TB, server *redis.Client) {
	t.Helper()
	bytes, work := serverUsage(t, server)
	c.bytes -= bytes
	c.work -= work
}

func (c *cost) stop(t testing.TB, server *redis.Client, n int) {
	t.Helper()
	bytes, work := serverUsage(t, server)
	c.n += n
	c.bytes += bytes
	c.work += work
}

func (c *cost) log() int64 { return c.bytes / int64(max(c.n, 1)) }

func (c *cost) String() string {
	if c.n == 0 {
		return "-"
	}
	return fmt.Sprintf("%d B, %v", c.log(), (c.work / time.Duration(c.n)).Round(100*time.Nanosecond))
}

// serverUsage returns the size of the server's append-only file and its CPU time.
func serverUsage(t testing.TB, server *redis.Client) (bytes int64, work time.Duration) {
	t.Helper()
	text, err := server.Info(t.Context(), "persistence", "cpu").Result()
	if err != nil {
		testerr.Fatal(t, err)
	}

	info := parseInfo(text)
	number := func(name string) float64 {
		v, err := strconv.ParseFloat(info[name], 64)
		if err != nil && name != "aof_current_size" { // missing if appendonly is off
			t.Fatalf("INFO field %s is %q", name, info[name])
		}
		return v
	}
	seconds := number("used_cpu_user") + number("used_cpu_sys")
	return int64(number("aof_current_size")), time.Duration(seconds * float64(time.Second))
}
