package redisstore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// retire gives a job an ended run, an ended pause and a control record.
func retire(t *testing.T, b *redisBackend, job string) store.PruneJob {
	t.Helper()
	q := claimNow(job)
	q.Slot -= time.Minute.Milliseconds()
	mustFinish(t, b, finishOf(q, mustClaim(t, b, q, store.VerdictWon), store.OutcomeSuccess), true)

	for _, until := range []int64{store.Forever, 0} {
		if _, err := b.Pause(bg, store.PauseRequest{Job: job, Until: until, By: "ann"}); err != nil {
			testerr.Fatal(t, err)
		}
	}

	record := store.ControlRecord{Key: "job/" + job, Value: `"forgotten"`}
	if _, err := b.PutControl(bg, store.PutControlRequest{Records: []store.ControlRecord{record}}); err != nil {
		testerr.Fatal(t, err)
	}
	record.Version++
	return store.PruneJob{Job: job, Record: record}
}

// pruneRequest returns a request whose time is after all earlier grants.
func pruneRequest(t *testing.T, admin *redis.Client, jobs ...store.PruneJob) store.PruneRequest {
	t.Helper()
	before := admin.Time(bg).Val().UnixMilli() + 1
	await.Until(t, "the server's clock advances", func() bool { return admin.Time(bg).Val().UnixMilli() >= before })
	return store.PruneRequest{Before: before, Jobs: jobs}
}

func wantKept(t *testing.T, b *redisBackend, q store.PruneRequest, want ...store.KeepReason) {
	t.Helper()
	a, err := b.Prune(bg, q)
	if err != nil {
		testerr.Fatal(t, err)
	}
	if !slices.Equal(a.Kept, want) {
		t.Fatalf("Kept = %v; want %v", a.Kept, want)
	}
}

// wantKeysOf checks that the namespace has its metadata, the keys of the retired jobs, and no other key.
func wantKeysOf(t *testing.T, admin *redis.Client, b *redisBackend, jobs ...store.PruneJob) {
	t.Helper()
	want := []string{b.keys.meta()}
	for _, j := range jobs {
		own := b.keys.leaseKeys(escape(j.Job, plainInKey))
		want = append(want, own[jobKeyIndex], own[historyKeyIndex], b.keys.control(j.Record.Key))
	}

	got := admin.Keys(bg, string(b.keys)+"*").Val()
	slices.Sort(want)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("the keys are %q; want %q", got, want)
	}
}

func TestPruneLeavesNoKey(t *testing.T) {
	o := fresh(t)
	b := open(t, o)
	admin := driver(t, o["url"].(string))
	var jobs []store.PruneJob
	for i := range itemsPerCall + 2 {
		jobs = append(jobs, retire(t, b, fmt.Sprint("{old}: ", i)))
	}

	// Two jobs must be kept, because their control records differ from those in the request.
	jobs[1].Record.Value = `"stale"`
	jobs[2].Record.Version++
	want := make([]store.KeepReason, len(jobs))
	want[1], want[2] = store.KeepRecordChanged, store.KeepRecordChanged
	q := pruneRequest(t, admin, jobs...)

	if _, err := b.Prune(bg, store.PruneRequest{Before: store.MaxSlot, Jobs: jobs}); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("a time in the future returned %v; want ErrInvalid", err)
	}
	wantKeysOf(t, admin, b, jobs...)
	for range 2 {
		wantKept(t, b, q, want...)
		wantKeysOf(t, admin, b, jobs[1], jobs[2])
	}
}

func TestPruneCallStopsAfterLargeHistory(t *testing.T) {
	o := fresh(t)
	b := open(t, o)
	admin := driver(t, o["url"].(string))

	jobs := []store.PruneJob{retire(t, b, "a"), retire(t, b, "b"), retire(t, b, "c")}
	var runs []redis.Z
	for i := range prunedRunsPerCall {
		runs = append(runs, redis.Z{Score: float64(i), Member: i})
	}
	for _, j := range jobs {
		admin.ZAdd(bg, b.keys.leaseKeys(j.Job)[historyKeyIndex], runs...)
	}

	q := pruneRequest(t, admin, jobs...)
	if _, err := b.pruneFirst(bg, q.Before, jobs); err != nil {
		testerr.Fatal(t, err)
	}
	wantKeysOf(t, admin, b, jobs[1:]...)

	wantKept(t, b, q, jobDeleted, jobDeleted, jobDeleted)
	wantKeysOf(t, admin, b)
}

// A script call that fails has deleted nothing, and the error's class allows for earlier calls.
func TestPruneOfDamagedJob(t *testing.T) {
	o := fresh(t)
	b := open(t, o)
	admin := driver(t, o["url"].(string))

	var jobs []store.PruneJob
	for i := range itemsPerCall + 2 {
		jobs = append(jobs, retire(t, b, fmt.Sprint(i)))
	}
	last := jobs[itemsPerCall:]
	admin.Set(bg, b.keys.leaseKeys(last[1].Job)[historyKeyIndex], "not a sorted set", 0)

	if _, err := b.Prune(bg, pruneRequest(t, admin, last...)); !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("a failure of the first call returned %v; want ErrNotApplied", err)
	}
	if _, err := b.Prune(bg, pruneRequest(t, admin, jobs...)); !errors.Is(err, store.ErrUnknown) || errors.Is(err, store.ErrNotApplied) {
		t.Errorf("a failure of the second call returned %v; want ErrUnknown", err)
	}
	wantKeysOf(t, admin, b, last...)
}

func TestPrunePermissionsAndFullServer(t *testing.T) {
	p := startServer(t)
	admin := driver(t, p.url())
	o := options{"addrs": p.addr(), "callTimeout": "20s"}
	service := open(t, o)
	job := retire(t, service, "old")
	q := pruneRequest(t, admin, job)

	// The documented rule, without +scan.
	const rules = "on >password ~anarchon:{default}:* +info +eval +evalsha +time +hmget +hget +exists +hset +hdel +hvals " +
		"+zadd +zrangebyscore +zrevrangebyscore +zremrangebyrank"
	for _, denied := range []string{"-hdel", "-zremrangebyrank", "resetkeys ~*:meta ~*:job:* ~*:history:* %R~*:control:*"} {
		tool := open(t, o.with(options{"create": false}).with(createUser(t, admin, "tool", rules)))
		createUser(t, admin, "tool", rules+" "+denied)
		_, err := tool.Prune(bg, q)
		if !errors.Is(err, store.ErrNotApplied) || strings.Count(err.Error(), "ACL SETUSER tool") != 1 {
			t.Fatalf("with %s, Prune returned %v; want ErrNotApplied with one ACL SETUSER command", denied, err)
		}
		wantWords(t, err.Error(), []string{"+hdel", "+zremrangebyrank"})
		wantKeysOf(t, admin, service, job)
	}

	// With the permissions, a prune succeeds even on a server that is out of memory and lacks a replica.
	tool, log, err := configure(t, o.with(options{"waitReplicas": 1, "waitTimeout": "1ms"}).with(createUser(t, admin, "tool", rules+" +wait")))
	if err != nil {
		testerr.Fatal(t, err)
	}
	defer tool.Close(bg)
	if err := admin.ConfigSet(bg, "maxmemory", "1").Err(); err != nil {
		testerr.Fatal(t, err)
	}

	wantKept(t, tool, q, jobDeleted)
	wantKeysOf(t, admin, service)
	if !strings.Contains(log.String(), "a prune reached too few replicas") {
		t.Errorf("the log is %q; want a warning about the missing replica", log)
	}
}

func TestPruneInCluster(t *testing.T) {
	c := startCluster(t)
	b := open(t, c.options("pruned"))
	_, node := c.owner(t, b.keys.meta())

	q := pruneRequest(t, c.clients[node], retire(t, b, "{a}"), retire(t, b, "b"), store.PruneJob{Job: "unknown"})
	wantKept(t, b, q, jobDeleted, jobDeleted, jobDeleted)
	wantKeysOf(t, c.clients[node], b)
}
