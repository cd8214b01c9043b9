package main

import (
	"bytes"
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/operator"
)

// at parses a day and time in March 2027: "2 03:00" is March 2.
func at(t *testing.T, s string) int64 {
	t.Helper()
	when, err := time.Parse("2006-01-2 15:04", "2027-03-"+s)
	if err != nil {
		t.Fatal(err)
	}
	return when.UnixMilli()
}

// historyFixture is an in-memory store whose events happen at chosen times.
type historyFixture struct {
	t     *testing.T
	clock *coretest.Clock
	*coretest.Store
}

func newHistoryFixture(t *testing.T) historyFixture {
	clock := coretest.NewClock(time.Time{})
	return historyFixture{t, clock, coretest.NewStore(store.KindLease, coretest.WithClock(clock))}
}

// run claims a slot when it is due and finishes it after took. If took is 0, the run stays in
// progress.
func (h historyFixture) run(job, schedule, slot string, took time.Duration, outcome store.Outcome) {
	h.t.Helper()
	due := store.Time(at(h.t, slot))
	h.clock.Set(due)
	won, err := h.Claim(h.t.Context(), store.ClaimRequest{
		Job: job, Slot: due.UnixMilli(), ID: store.NewClaimID(), Instance: "a", Reason: store.ReasonScheduled, Lease: 3 * time.Hour,
		MaxLate: time.Minute, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 100, Schedule: schedule,
	})
	if err != nil || won.Verdict != store.VerdictWon {
		h.t.Fatal(won, err)
	}
	if took == 0 {
		return
	}
	h.clock.Advance(took)
	var text string
	if outcome == store.OutcomeFailed {
		text = "no space left"
	}
	if _, err := h.Finish(h.t.Context(), store.FinishRequest{Job: job, Slot: due.UnixMilli(), Token: won.Token, Outcome: outcome, Error: text}); err != nil {
		h.t.Fatal(err)
	}
}

func (h historyFixture) pause(job, from string, until int64, why string) {
	h.t.Helper()
	h.clock.Set(store.Time(at(h.t, from)))
	if _, err := h.Pause(h.t.Context(), store.PauseRequest{Job: job, Until: until, By: "kim", Why: why}); err != nil {
		h.t.Fatal(err)
	}
}

func TestOverview(t *testing.T) {
	h := newHistoryFixture(t)
	for _, day := range []string{"1", "2", "5"} {
		h.run("invoices/nightly", "30 2 * * * UTC", day+" 02:30", time.Minute, store.OutcomeSuccess)
	}
	h.run("mail", "every 12h", "5 00:00", time.Minute, store.OutcomeFailed)
	h.run("own", "the full moon", "5 03:00", time.Minute, store.OutcomeSuccess)
	h.run("reindex", "0 * * * * UTC", "5 04:00", 0, 0)
	h.pause("mail", "5 04:10", at(t, "6 13:00"), "the relay is down")
	h.pause("new", "5 04:10", store.Forever, "")
	h.clock.Set(store.Time(at(t, "5 06:10")))

	var out bytes.Buffer
	d, err := h.Describe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	o := runsOptions{limit: 20, loc: time.UTC}
	if err := o.show(t.Context(), &out, h, d); err != nil {
		t.Fatal(err)
	}
	const want = `Unfinished runs (times in UTC):
  job      slot                 attempt  holder  lease left
  reindex  2027-03-05 04:00:00  1        a       50m

Jobs (times in UTC):
  job               schedule        last slot            status     next slot
  invoices/nightly  30 2 * * * UTC  2027-03-05 02:30:00  success    2027-03-06 02:30:00
    not run: 2027-03-03 02:30:00 to 2027-03-04 02:30:00, 2 slots (missed)
  mail              every 12h       2027-03-05 00:00:00  failed     2027-03-07 00:00:00
    error: no space left
    paused by kim: the relay is down (until 2027-03-06 13:00:00)
  new               unknown                              never ran  paused
    paused by kim (indefinitely)
  own               the full moon   2027-03-05 03:00:00  success    unknown
  reindex           0 * * * * UTC   2027-03-05 04:00:00  running    2027-03-05 07:00:00
    not run: 2027-03-05 05:00:00 to 2027-03-05 06:00:00, 2 slots (overlap)
Slots that did not run are computed from the job's schedule. "missed": no instance
claimed the slot in time; either none was running, or their logs give the reason. "not known":
the schedule may have been different then, or a run crashed.
Name jobs to see their history: anarchon runs … JOB
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}

	out.Reset()
	o.json, o.overviewOnly, o.jobs = true, true, []string{"invoices/nightly", "mail"}
	if err := o.show(t.Context(), &out, h, d); err != nil {
		t.Fatal(err)
	}
	const wantJSON = `{"job":{"job":"invoices/nightly","schedule":"30 2 * * * UTC","last":{"job":"invoices/nightly","slot":"2027-03-05T02:30:00Z","attempt":1,"token":1804213800000,"instance":"a","reason":"scheduled","status":"success","handedOver":false,"started":"2027-03-05T02:30:00Z","ended":"2027-03-05T02:31:00Z","error":"","byHand":false},"unfinished":[],"next":["2027-03-06T02:30:00Z","2027-03-07T02:30:00Z","2027-03-08T02:30:00Z"],"pause":null,"holes":[{"why":"missed","first":"2027-03-03T02:30:00Z","last":"2027-03-04T02:30:00Z","slots":2}]}}
{"job":{"job":"mail","schedule":"every 12h","last":{"job":"mail","slot":"2027-03-05T00:00:00Z","attempt":1,"token":1804204800000,"instance":"a","reason":"scheduled","status":"failed","handedOver":false,"started":"2027-03-05T00:00:00Z","ended":"2027-03-05T00:01:00Z","error":"no space left","byHand":false},"unfinished":[],"next":["2027-03-07T00:00:00Z","2027-03-07T12:00:00Z","2027-03-08T00:00:00Z"],"pause":{"from":"2027-03-05T04:10:00Z","until":"2027-03-06T13:00:00Z","by":"kim","why":"the relay is down"},"holes":[]}}
`
	if out.String() != wantJSON {
		t.Errorf("got\n%s\nwant\n%s", &out, wantJSON)
	}
}

// firstRelease is a store that cannot list its jobs.
type firstRelease struct{ store.Store }

func TestOverviewWithoutJobListing(t *testing.T) {
	h := newHistoryFixture(t)
	h.clock.Set(time.Now())
	s := firstRelease{h.Store}
	for name, c := range map[string]struct {
		kind       store.Kind
		only, json bool
		out, err   string
		usage      bool
	}{
		"lease":             {store.KindLease, false, false, "No unfinished runs.\n\nNo jobs are shown: this backend (X 1), or this version of its plugin, can't list them; name the jobs whose history you want: jobs: invalid request: not supported by this backend\n", "", false},
		"lease, json":       {store.KindLease, false, true, "", "", false},
		"lease, overview":   {store.KindLease, true, true, "", "can't list them; name the jobs", true},
		"claim-only":        {store.KindClaimOnly, false, false, "", "can't list them; name the jobs", true},
		"claim-only, json ": {store.KindClaimOnly, false, true, "", "or give -overview", true},
	} {
		var out bytes.Buffer
		o := runsOptions{limit: 20, loc: time.UTC, overviewOnly: c.only, json: c.json}
		err := o.show(t.Context(), &out, s, store.Description{Kind: c.kind, History: true, Product: "X 1"})
		if out.String() != c.out || (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) || c.usage != (cli.ExitCode(err) == cli.ExitUsage) {
			t.Errorf("%s: %v, %q", name, err, &out)
		}
	}
}

// A claim-only store also lists its jobs. Its unfinished runs never cause an overlap.
func TestOverviewOfClaimOnly(t *testing.T) {
	clock := coretest.NewClock(time.Time{})
	h := historyFixture{t, clock, coretest.NewStore(store.KindClaimOnly, coretest.WithClock(clock))}
	h.run("mail", "every 1h", "5 00:00", time.Minute, store.OutcomeSuccess)
	h.run("mail", "every 1h", "5 01:00", 0, 0)
	h.clock.Set(store.Time(at(t, "5 02:30")))
	d, err := h.Describe(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	if err := (runsOptions{limit: 20, loc: time.UTC}).show(t.Context(), &out, h, d); err != nil {
		t.Fatal(err)
	}
	const want = `Jobs (times in UTC):
  job   schedule  last slot            status   next slot
  mail  every 1h  2027-03-05 01:00:00  running  2027-03-05 03:00:00
    not run: 2027-03-05 02:00:00 (missed)
`
	if !strings.HasPrefix(out.String(), want) {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
}

// endless is a store that always returns the same page token.
type endless struct{ store.Store }

func (endless) Jobs(context.Context, store.JobsRequest) (store.JobsAnswer, error) {
	return store.JobsAnswer{Next: "x"}, nil
}

func TestOverviewRejectsPagingLoop(t *testing.T) {
	if _, _, err := operator.Jobs(t.Context(), endless{}, nil); err == nil || !strings.Contains(err.Error(), "as its own next page") {
		t.Error(err)
	}
}

// The runs command prints the overview. Without -overview, -json prints only unfinished runs, as in
// the first release.
func TestOverviewOfSQLite(t *testing.T) {
	plugin, path := populatedStore(t, time.Minute)
	args := []string{"runs", "-plugin", plugin, "-config", "path=" + path, "-tz", "UTC"}
	code, out, errs := runCommand(t, args...)
	if code != cli.ExitOK || !strings.Contains(out, "Unfinished runs (times in UTC):") || !strings.Contains(out, "\nJobs (times in UTC):\n") || !strings.Contains(out, "  n    unknown  ") {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
	for _, c := range []struct{ flag, kind string }{{"-json", "unfinished"}, {"-overview", "job"}} {
		code, out, errs := runCommand(t, append(args, "-json", c.flag)...)
		var line map[string]any
		if err := json.Unmarshal([]byte(out), &line); code != cli.ExitOK || err != nil || len(line) != 1 || line[c.kind] == nil {
			t.Errorf("%s: exit code %d, %v: %s%s", c.flag, code, err, out, errs)
		}
	}
	if code, _, errs := runCommand(t, append(args, "-follow", "-overview")...); code != cli.ExitUsage {
		t.Errorf("exit code %d: %s", code, errs)
	}
}
