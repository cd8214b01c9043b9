package redisstore

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
)

// These tests put the scripts into states that random requests rarely or never reach.

const (
	minuteMS = int64(time.Minute / time.Millisecond)
	hourMS   = 60 * minuteMS
)

// scriptJob is job "j" in a fresh namespace, on a fake clock.
type scriptJob struct {
	*testing.T
	b           *redisBackend
	admin       *redis.Client
	clock       *clock
	keys        [3]string // the scripts' KEYS
	historySize int
}

func newScriptJob(t *testing.T, more options) *scriptJob {
	requireStrategy(t, fmt.Sprint(more["strategy"]))
	o := fresh(t).with(more)
	clock := newClock(t, o, noon)
	b := open(t, o, clock.use)
	return &scriptJob{T: t, b: b, admin: clock.client, clock: clock, keys: b.strategy.keys("j"), historySize: 100}
}

func (j *scriptJob) request(slot int64) store.ClaimRequest {
	q := claimOf("j", slot)
	q.MaxLate = 24 * time.Hour
	q.Overlap = store.OverlapAllow
	q.HistorySize = j.historySize
	return q
}

// start wins a slot, and returns a function that finishes the run.
func (j *scriptJob) start(slot int64) (finish func()) {
	j.Helper()
	q := j.request(slot)
	a := mustClaim(j, j.b, q, store.VerdictWon)
	return func() {
		j.Helper()
		mustFinish(j, j.b, finishOf(q, a, store.OutcomeSuccess), true)
	}
}

// runAt sets the clock to each slot in turn, and completes that slot.
func (j *scriptJob) runAt(slots ...int64) {
	j.Helper()
	for _, slot := range slots {
		j.clock.set(slot)
		j.start(slot)()
	}
}

func (j *scriptJob) do(args ...any) {
	j.Helper()
	if err := j.admin.Do(bg, args...).Err(); err != nil {
		j.Fatal(err)
	}
}

func (j *scriptJob) field(name string) string {
	return j.admin.HGet(bg, j.keys[jobKeyIndex], name).Val()
}

// wantHistory reads the history in pages of one attempt.
func (j *scriptJob) wantHistory(want ...int64) {
	j.Helper()
	var got []int64
	for q := (store.HistoryRequest{Job: "j", Limit: 1}); len(got) <= len(want); {
		a, err := j.b.History(bg, q)
		if err != nil {
			j.Fatal(err)
		}
		for _, attempt := range a.Attempts {
			got = append(got, attempt.Slot)
		}
		q.Page = a.Next
		if q.Page == "" {
			break
		}
	}

	if !slices.Equal(got, want) {
		j.Errorf("the history has the slots %d; want %d", got, want)
	}
}

func TestScriptReportsEachDamagedField(t *testing.T) {
	for _, c := range []struct{ field, value string }{
		{"runs", "nonsense\n\n"}, {"runs", "1 2 3 1 4 unterminated"}, {"runs", "1 2 3 1 4 nonsense\n\n"}, {"pause", "nonsense"},
	} {
		j := newScriptJob(t, nil)
		j.runAt(noon)
		j.do("hset", j.keys[jobKeyIndex], c.field, c.value)

		before := dump(t, j.admin, j.b.keys)
		_, err := j.b.History(bg, store.HistoryRequest{Job: "j", Limit: 1})
		if c.field == "pause" {
			_, err = j.b.Pause(bg, store.PauseRequest{Job: "j", Until: store.Forever, By: "ann"})
		}
		wantClass(t, err, store.ErrNotApplied, "DAMAGED", "field "+c.field)
		if !maps.Equal(before, dump(t, j.admin, j.b.keys)) {
			t.Errorf("%q was overwritten", c.value)
		}
	}
}

func TestScriptOfClaimAndPruneReportDamage(t *testing.T) {
	for _, c := range []struct {
		field, value string
		prune        bool
	}{
		{"pause", "nonsense", false},
		{"state", "1 1 100 =f nonsense", false},
		{"state", "1 1 100 =f 1 0 0 0 0 =s nonsense", false},
		{"pause", "nonsense", true},
		{"state", "nonsense", true},
	} {
		j := newScriptJob(t, nil)
		j.runAt(noon)
		j.do("hset", j.keys[jobKeyIndex], c.field, c.value)

		var err error
		if c.prune {
			_, err = j.b.Prune(bg, store.PruneRequest{Before: noon, Jobs: []store.PruneJob{{Job: "j"}}})
		} else {
			_, err = j.b.Claim(bg, j.request(noon+1))
		}
		wantClass(t, err, store.ErrNotApplied, "DAMAGED", "field "+c.field)
	}
}

func TestScriptReadsIncompleteControlRecordAsDamaged(t *testing.T) {
	j := newScriptJob(t, nil)
	for key, fields := range map[string][]any{"a": {"version", 2}, "b": {"value", "{}"}, "c": {"value", "{}", "version", strings.Repeat("1", 17)}} {
		j.do(append([]any{"hset", j.b.keys.control(key)}, fields...)...)
		want := []store.ControlRecord{{Key: key, Value: `"damaged"`, Version: 1}}
		if got, err := j.b.GetControl(bg, store.GetControlRequest{Keys: []string{key}}); err != nil || !slices.Equal(got.Records, want) {
			t.Errorf("%v is read as %v, %v; want %v", fields, got.Records, err, want)
		}
	}
}

func TestScriptTakeoverKeepsGaps(t *testing.T) {
	for _, words := range []int{4, 11} { // the first release stored four words
		j := newScriptJob(t, nil)
		j.start(noon)
		state := strings.Fields(j.field("state"))[:words]
		j.do("hset", j.keys[jobKeyIndex], "state", strings.Join(state, " "))

		j.clock.add(time.Minute)
		q := j.request(noon)
		q.After = 1
		mustClaim(t, j.b, q, store.VerdictWon)
		const firstGapWord = 5
		if got := strings.Fields(j.field("state")); words > 4 && !slices.Equal(got[firstGapWord:], state[firstGapWord:]) {
			t.Errorf("gaps = %q, want them unchanged, %q", got[firstGapWord:], state[firstGapWord:])
		}
	}
}

// After the clock was ahead, a grant splits a gap into two of the same width. The upper one must stay
// open, and the history loses the runs that were granted first.
func TestScriptAfterClockWasAhead(t *testing.T) {
	j := newScriptJob(t, nil)
	j.historySize = 2
	j.runAt(noon, noon+2*hourMS, noon+hourMS, noon+hourMS+minuteMS)
	j.wantHistory(noon+hourMS+minuteMS, noon+hourMS)
}

func TestScriptPagesBelowUnfinishedRun(t *testing.T) {
	j := newScriptJob(t, nil)
	j.start(noon)()
	j.start(noon + 1)()
	j.start(noon + 2)
	j.start(noon + 3)
	j.wantHistory(noon+3, noon+2, noon+1, noon)
}

func TestScriptStoresSettingsOfRefusedClaim(t *testing.T) {
	for _, verdict := range []store.Verdict{store.VerdictRunning, store.VerdictExhausted} {
		j := newScriptJob(t, nil)
		j.runAt(noon, noon+1)
		q := j.request(noon + 2)
		q.MaxAttempts = 1
		mustClaim(t, j.b, q, store.VerdictWon)

		want := []int64{noon + 2, noon + 1}
		if verdict == store.VerdictExhausted {
			j.clock.add(time.Minute)
			want = want[:1]
		}

		q.ID = store.NewClaimID()
		q.After = 1
		q.HistorySize = 1
		q.Fingerprint = "new"
		mustClaim(t, j.b, q, verdict)
		if got := jobOf(t, j.b, "j"); got.HistorySize != 1 || got.Fingerprint != "new" {
			t.Errorf("after %v, the job is %+v", verdict, got)
		}
		j.wantHistory(want...)
	}
}

func TestScriptOfIDMPRefusesLateClaimAfterDuration(t *testing.T) {
	j := newScriptJob(t, options{"strategy": strategyIDMP, "duration": "5m"})
	j.runAt(noon)
	j.clock.add(5 * time.Minute)
	mustClaim(t, j.b, claimOf("j", noon), store.VerdictLate)
}

func TestScriptOfIDMPDetectsEachChangedSetting(t *testing.T) {
	for _, setting := range []string{"IDMP-DURATION", "IDMP-MAXSIZE"} {
		j := newScriptJob(t, options{"strategy": strategyIDMP})
		j.runAt(noon)
		j.do("xcfgset", j.keys[orderKeyIndex], setting, 7)
		_, err := j.b.Claim(bg, j.request(noon))
		wantClass(t, err, store.ErrNotApplied, setting+" 7")
	}
}

func TestScriptRemembersSlotWithoutItsRecord(t *testing.T) {
	for _, strategy := range []string{strategyStreamID, strategyIDMP} { // a server without IDMP skips the rest
		j := newScriptJob(t, options{"strategy": strategy})
		j.runAt(noon)
		j.do("del", j.keys[runsKeyIndex])
		mustClaim(t, j.b, j.request(noon), store.VerdictFinished)
		j.do("xtrim", j.keys[orderKeyIndex], "maxlen", 0)
		mustClaim(t, j.b, j.request(noon), store.VerdictFinished)
	}
}

func TestScriptOfIDMPTrimsOnlyOldAndDamagedRecords(t *testing.T) {
	j := newScriptJob(t, options{"strategy": strategyIDMP, "maxSize": 2})
	j.historySize = 3
	j.runAt(noon, noon+1, noon+2)
	j.start(noon)() // granted again, because it is beyond maxSize; this trims its first entry
	j.wantHistory(noon+2, noon+1, noon)

	j.do("hset", j.keys[runsKeyIndex], noon+1, "nonsense")
	j.runAt(noon + 3)
	j.wantHistory(noon+3, noon+2, noon)
}

func TestScriptOfStreamReportsFailedAppend(t *testing.T) {
	j := newScriptJob(t, options{"strategy": strategyStreamID})
	j.clock.set(5000)
	r := j.b.ClaimBatch(bg, []store.ClaimRequest{j.request(-1000), j.request(1000)}) // stream IDs cannot be negative
	if r[0].Err == nil || !strings.Contains(r[0].Err.Error(), "Invalid stream ID") || r[1].Answer.Verdict != store.VerdictWon {
		t.Errorf("got %+v; want the server's error for the first claim only", r)
	}
}

func TestScriptWindowCountsFromEndOfRun(t *testing.T) {
	j := newScriptJob(t, options{"strategy": strategyScript, "window": "10m"})
	finish := j.start(noon)
	j.clock.add(9 * time.Minute)
	finish()
	j.clock.add(9 * time.Minute)
	mustClaim(t, j.b, j.request(noon), store.VerdictFinished)
}

// One claim both drops a long run that has expired and lists a new one.
func TestScriptReplacesLongRun(t *testing.T) {
	j := newScriptJob(t, options{"strategy": strategyScript, "window": "10m"})
	finish := j.start(noon)
	j.clock.add(10 * time.Minute)
	j.start(j.clock.now)
	finish()
	j.runAt(noon + 20*minuteMS)
	if got, want := j.field("long"), fmt.Sprint(noon+10*minuteMS); got != want {
		t.Errorf("the long runs are %q; want %q", got, want)
	}
}

func TestScriptCountsHistoryAcrossPages(t *testing.T) {
	for _, strategy := range []string{strategyScript, strategyStreamID} {
		j := newScriptJob(t, options{"strategy": strategy})
		j.historySize = 2
		j.runAt(noon, noon+1, noon+2, noon+3)
		j.wantHistory(noon+3, noon+2)
		if a, err := j.b.History(bg, store.HistoryRequest{Job: "j", Limit: 1, Page: fmt.Sprint(noon+2, ".1")}); err != nil || len(a.Attempts) > 0 {
			t.Errorf("%s: below the history size, got %+v, %v", strategy, a, err)
		}
	}
}

func TestScriptOmitsExpiredRunFromHistory(t *testing.T) {
	j := newScriptJob(t, options{"strategy": strategyScript, "window": "10m"})
	j.historySize = 1
	j.runAt(noon)
	j.clock.add(9 * time.Minute)
	j.start(noon - 1)()
	j.clock.add(time.Minute)
	j.wantHistory(noon - 1)
}

// A run that outlasted the window is listed beyond the history size, and remembered after its end.
func TestScriptKeepsOnlyLongRunBeyondLimits(t *testing.T) {
	j := newScriptJob(t, options{"strategy": strategyScript, "window": "10m"})
	j.historySize = 1
	finish := j.start(noon)
	j.runAt(noon+10*minuteMS, noon+11*minuteMS)
	j.wantHistory(noon+11*minuteMS, noon)
	finish()
	j.runAt(noon + 20*minuteMS)
	mustClaim(t, j.b, j.request(noon), store.VerdictFinished)
}

// Jobs reads the last run from the field "last", which must show that a refused claim closed the run.
func TestScriptReportsEndOfExhaustedRun(t *testing.T) {
	j := newScriptJob(t, nil)
	q := j.request(noon)
	q.MaxAttempts = 1
	mustClaim(t, j.b, q, store.VerdictWon)

	j.clock.add(time.Minute)
	q.ID = store.NewClaimID()
	q.After = 1
	mustClaim(t, j.b, q, store.VerdictExhausted)
	const openFlagWord = 3
	if words := strings.Fields(j.field("last")); words[openFlagWord] != "0" {
		t.Errorf("the ended run is stored as open: %q", words)
	}
}

// Without a control record, the script receives the job's hash in its place. Fields that a later
// version adds must neither keep the job nor be deleted.
func TestScriptPrunesWithoutControlRecord(t *testing.T) {
	j := newScriptJob(t, nil)
	j.runAt(noon)
	j.do("hset", j.keys[jobKeyIndex], "version", 2, "value", "later")
	j.clock.add(time.Hour)
	wantKept(t, j.b, store.PruneRequest{Before: j.clock.now, Jobs: []store.PruneJob{{Job: "j"}}}, jobDeleted)
	if j.field("state") != "" || j.field("value") != "later" {
		t.Errorf("the job's hash is %v", j.admin.HGetAll(bg, j.keys[jobKeyIndex]).Val())
	}
}

// A permission is checked before the first command that needs it, so that nothing is half done, and
// the error names the remedy.
func TestScriptChecksEachPermissionFirst(t *testing.T) {
	p := startServer(t)
	admin := driver(t, p.url())
	o := options{"addrs": p.addr(), "callTimeout": "20s"}
	service := open(t, o)
	job := retire(t, service, "old")

	const all = "on >password ~* +@all"
	tool := open(t, o.with(createUser(t, admin, "tool", all)))
	restrict := func(rules ...string) {
		if err := admin.ACLSetUser(bg, "tool", slices.Concat([]string{"clearselectors", "+@all"}, rules)...).Err(); err != nil {
			t.Fatal(err)
		}
	}

	for _, rules := range [][]string{{"-hdel", "(+hdel ~*:job:*)"}, {"-hdel", "(+hdel ~*:control:*)"}} {
		restrict(rules...)
		_, err := tool.Prune(bg, pruneRequest(t, admin, job))
		wantClass(t, err, store.ErrNotApplied, "ACL SETUSER")
		wantKeysOf(t, admin, service, job)
	}

	restrict("-hmget")
	wantClass(t, getError(tool, job.Record.Key), store.ErrNotApplied, "+hmget")
}

func TestScriptTreatsRenamedCommandAsDenied(t *testing.T) {
	p := startServer(t, "--rename-command", "HDEL", "HDEL-RENAMED")
	driver(t, p.url()).HSet(bg, newKeyspace("default").meta(), "format", 1, "strategy", strategyLease, "memory", "for ever")
	b := open(t, options{"addrs": p.addr(), "callTimeout": "20s", "create": false})
	_, err := b.Prune(bg, store.PruneRequest{Before: 1, Jobs: []store.PruneJob{{Job: "j"}}})
	wantClass(t, err, store.ErrNotApplied, "may not run HDEL")
}

// The entry that creates the stream must not count as a claim when the stream is trimmed.
func TestScriptOfIDMPLeavesOnlyClaimsInStream(t *testing.T) {
	j := newScriptJob(t, options{"strategy": strategyIDMP})
	j.runAt(noon)
	if j.admin.XLen(bg, j.keys[orderKeyIndex]).Val() != 1 {
		t.Errorf("the stream holds %v", j.admin.XRange(bg, j.keys[orderKeyIndex], "-", "+").Val())
	}
}

// wantRecords compares the slots that have a record, which the history may not list.
func (j *scriptJob) wantRecords(want ...int64) {
	j.Helper()
	var got []int64
	for _, field := range j.admin.HKeys(bg, j.keys[runsKeyIndex]).Val() {
		slot, err := strconv.ParseInt(field, 10, 64)
		if err != nil {
			j.Fatal(err)
		}
		got = append(got, slot)
	}

	slices.Sort(got)
	if !slices.Equal(got, want) {
		j.Fatalf("the slots with a record are %v; want %v", got, want)
	}
}

// The outcome of a run that outlasted the window stays for one window after its end, whatever is
// claimed meanwhile. The first claim after that deletes its record.
func TestScriptKeepsOutcomeOfLongRunAndThenDeletesIt(t *testing.T) {
	j := newScriptJob(t, options{"strategy": strategyScript, "window": "10m"})
	finish := j.start(noon)
	j.runAt(noon + 10*minuteMS)
	j.clock.set(noon + 25*minuteMS)
	finish()

	j.runAt(noon+26*minuteMS, noon+35*minuteMS-1)
	if a := mustClaim(t, j.b, j.request(noon), store.VerdictFinished); a.Status != store.StatusSuccess {
		t.Errorf("the status of the long run is %v; want success", a.Status)
	}

	j.runAt(noon + 35*minuteMS)
	j.wantRecords(noon+26*minuteMS, noon+35*minuteMS-1, noon+35*minuteMS)
	if long := j.field("long"); long != "" {
		t.Errorf("the long runs are %q; want none", long)
	}
}

// A trimmed slot loses its record immediately, or at the first claim after its run has ended.
func TestScriptOfIDMPDeletesRecordsOfTrimmedSlots(t *testing.T) {
	j := newScriptJob(t, options{"strategy": strategyIDMP, "maxSize": 2})
	j.historySize = 2
	finish := j.start(noon)
	j.runAt(noon+1, noon+2, noon+3)
	j.wantRecords(noon, noon+2, noon+3)

	finish()
	j.runAt(noon + 4)
	j.wantRecords(noon+3, noon+4)

	j.do("hset", j.keys[runsKeyIndex], noon+3, "nonsense")
	j.runAt(noon + 5)
	j.wantRecords(noon+4, noon+5)
}
