package upgradetest

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/storekit"
)

// TestRecordedControl checks that the current code reads and obeys the control records in testdata/control,
// which has a compressed SQLite store from each version that added fields to them.
//
// In each store, the instance "released" ran the jobs report, long, exempt, removed and returned. It
// removed the last two, added returned again after both were forgotten, and changed the schedule
// of exempt. Since 0.17.0 it also had the one-off job once. The user ann then ran:
//
//	resume returned (since 0.17.0)
//	trigger report -why relay
//	pause report -why first; resume report; pause report -why audit
//	pause -all -why first; resume -all
//	pause -all -why maintenance (twice); resume exempt
//	stop long -why hangs
func TestRecordedControl(t *testing.T) {
	t.Parallel()
	for _, number := range []string{"0.3.0", "0.4.0", "0.6.0", "0.8.0", "0.14.0", "0.17.0", "0.18.0"} {
		t.Run(number, func(t *testing.T) {
			t.Parallel()
			database := copyRecordedStore(t, number)
			r := recordedStore{t: t, client: open(t, current.plugin(t, "sqlite"), database.config), number: number}
			r.checkNamespace()
			r.checkJobs()

			in := startInstance(t, current, "svc", database)
			in.checkPaused(0)
			newShell(t, current, database).run("resume -all")
			in.awaitRunning()

			for job, pausedBy := range map[string]string{"report": "ann", "long": ""} {
				state := must(r.client.Jobs(t.Context(), store.JobsRequest{Jobs: []string{job}}))(t).Jobs[0]
				r.check("after resume -all, Pause.By of "+job, state.Pause.By, pausedBy)
			}
		})
	}
}

// TestRecordedUnmarkedPause checks a pause that no job has a mark for. The first mark clears UnmarkedAt,
// so the field needs a store of its own, in which ann ran only "pause -all -why early -allow-unknown".
func TestRecordedUnmarkedPause(t *testing.T) {
	t.Parallel()
	database := copyRecordedStore(t, "0.17.0-unmarked")
	r := recordedStore{t: t, client: open(t, current.plugin(t, "sqlite"), database.config)}

	pause := readRecord[control.Namespace](r, control.NamespaceKey).Pause
	r.check("Pause.Why", pause.Why, "early")
	r.check("Pause.MayHaveMarks", pause.MayHaveMarks(pause.From), false)

	in := startInstance(t, current, "svc", database)
	in.checkPaused(0)
	newShell(t, current, database).run("resume -all")
	in.awaitRunning()
}

// TestRecordedClosureAndJoinedPause checks a store in which the instance "released" had the manual job mail,
// which always fails. It added the daily job late just after a slot of that job. The commands were:
//
//	trigger mail; trigger mail -slot FIRST_SLOT; close mail -by ann -why mailed
//	pause -all -by opN -why reasonN (for N from 1 to 7)
func TestRecordedClosureAndJoinedPause(t *testing.T) {
	t.Parallel()
	database := copyRecordedStore(t, "0.18.0-joined")
	r := recordedStore{t: t, client: open(t, current.plugin(t, "sqlite"), database.config)}
	sh := newShell(t, current, database)

	runs := r.history("mail")
	closure := only(r, "Closures", readRecord[control.Job](r, control.JobKey("mail")).Closures)
	r.check("the closure's Requester", closure.Requester(), "ann: mailed")
	r.check("the closure's Last", closure.Last, runs[0].Slot)
	r.check("the closure's Repeated", closure.Repeated, []int64{runs[1].Slot})
	r.check("the closed attempts", strings.Count(sh.run("runs mail -json"), `"closed":{"by":"ann","why":"mailed"`), 2)

	late := readRecord[control.Job](r, control.JobKey("late")).Definition
	r.check("ExtendedCatchUp of late", late.ExtendedCatchUp, 2*time.Hour)
	r.check("OmittedSlot of late", late.OmittedSlot, store.Time(late.Since).Truncate(time.Minute).UnixMilli())

	pause := readRecord[control.Namespace](r, control.NamespaceKey).Pause
	r.check("the number of Parts", len(pause.Parts), 6)
	for i, part := range pause.Parts {
		want := control.PausePart{By: fmt.Sprint("op", i+1, store.ForAll), Why: fmt.Sprint("reason", i+1), Until: store.Forever}
		r.check("a part", part, want)
	}
	r.check("OmittedUntil", pause.OmittedUntil, int64(store.Forever))

	in := startInstance(t, current, "svc", database)
	in.checkPaused(0)
	sh.run("resume -all")
	in.awaitRunning()
	sh.run("runs -check mail")
}

// copyRecordedStore returns a copy of testdata/control/NAME.db.gz.
func copyRecordedStore(t *testing.T, name string) sharedStore {
	database := newSQLite(t)
	writeFile(t, database.config["path"].(string), readGzip(t, filepath.Join("testdata", "control", name+".db.gz")))
	return database
}

// A recordedStore is an open copy of a file in testdata/control.
type recordedStore struct {
	t      *testing.T
	client *storekit.Client
	number string // the version that wrote the file
}

// isSince reports whether the given version or a later one wrote the store.
func (r recordedStore) isSince(number string) bool {
	return slices.Compare(parseNumber(r.t, r.number), parseNumber(r.t, number)) >= 0
}

func (r recordedStore) check(name string, got, want any) {
	r.t.Helper()
	if !reflect.DeepEqual(got, want) {
		r.t.Errorf("%s = %+v, want %+v", name, got, want)
	}
}

func (r recordedStore) checkNamespace() {
	n := readRecord[control.Namespace](r, control.NamespaceKey)
	r.check("RegisteredAt is set", n.RegisteredAt != 0, r.isSince("0.4.0"))
	r.check("RedefinedAt is set", n.RedefinedAt != 0, r.isSince("0.4.0"))
	r.check("Resumed has returned", n.Resumed["returned"] != 0, r.isSince("0.17.0"))

	r.check("Pause.Until", n.Pause.Until, int64(store.Forever))
	r.check("Pause.By", n.Pause.By, "ann, all jobs")
	r.check("Pause.Why", n.Pause.Why, "maintenance")
	r.check("Pause.ActiveParts", n.Pause.ActiveParts(n.Pause.From), []control.PausePart{{By: "ann, all jobs", Why: "maintenance", Until: store.Forever}})
	r.check("Pause.RepeatedAt is set", n.Pause.RepeatedAt != 0, r.isSince("0.4.0"))
	r.check("Pause.MayHaveMarks", n.Pause.MayHaveMarks(n.Pause.RequestedAt()), true)
	r.check("the exemption follows Pause.From", n.Pause.Exempt["exempt"] > n.Pause.From, true)
	r.check("the first pause covers its start", n.PausedAt("long", only(r, "Pauses", n.Pauses).From), true)

	request := only(r, "Requests", n.Requests)
	run := only(r, "the history of report", r.history("report"))
	r.check("the request", []string{request.Job, request.Who, request.Why, request.Instance}, []string{"report", "ann", "relay", "released"})
	r.check("the request's Outcome", request.Outcome, control.Started)
	r.check("the request's Slot", request.Slot, run.Slot)
	r.check("the manual run's Status", run.Status, store.StatusSuccess)

	stop := only(r, "Cancellations", n.Cancellations)
	run = only(r, "the history of long", r.history("long"))
	r.check("the cancellation", []string{stop.Job, stop.Who, stop.Why, stop.AcknowledgedBy}, []string{"long", "ann", "hangs", "released"})
	r.check("the cancellation's Slot", stop.Slot, run.Slot)
	r.check("the stopped run's Status", run.Status, store.StatusInterrupted)
}

func (r recordedStore) checkJobs() {
	job := func(name string) control.Job { return readRecord[control.Job](r, control.JobKey(name)) }
	r.check("ForgottenAt of removed is set", job("removed").ForgottenAt != 0, true)
	r.check("ForgottenAt of returned", job("returned").ForgottenAt, int64(0))
	r.check("ReturnedAt of returned is set", job("returned").ReturnedAt != 0, r.isSince("0.14.0"))
	r.check("ForAll in Pauses of long", only(r, "Pauses of long", job("long").Pauses).ForAll, r.isSince("0.4.0"))
	r.check("ForAll in Pauses of report", only(r, "Pauses of report", job("report").Pauses).ForAll, false)
	if r.isSince("0.17.0") {
		r.check("ExtendedCatchUp of once", job("once").Definition.ExtendedCatchUp, 7*24*time.Hour)
	}

	got := job("report").Definition
	if got == nil {
		r.t.Fatal("report has no Definition")
	}
	want := &control.Definition{
		Schedule: "every 24h", Fingerprint: "every 24h0m0s", Since: got.Since,
		Start: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli(), End: time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli(),
		Lease: time.Minute, Heartbeat: time.Second, MaxLate: time.Minute, CatchUp: time.Hour, StopTimeout: 30 * time.Second,
		Overlap: "skip", MaxAttempts: 5, HistorySize: 7,
		NoCatchUpWhenNew: r.isSince("0.4.0"), NoMaxRuns: r.isSince("0.6.0"),
	}
	if r.isSince("0.8.0") {
		want.RetryFor = 10 * time.Minute
	}
	r.check("Definition of report", got, want)
}

func (r recordedStore) history(job string) []store.Attempt {
	return must(r.client.History(r.t.Context(), store.HistoryRequest{Job: job, Limit: 10}))(r.t).Attempts
}

func readRecord[R control.Record](r recordedStore, key string) R {
	r.t.Helper()
	records := must(store.GetControl(r.t.Context(), r.client, store.GetControlRequest{Keys: []string{key}}))(r.t).Records
	return must(control.Decode[R](only(r, "the records with the key "+key, records)))(r.t).Value
}

// only returns the single element of a list, or ends the test.
func only[E any](r recordedStore, name string, list []E) E {
	r.t.Helper()
	if len(list) != 1 {
		r.t.Fatalf("%s = %+v, want one element", name, list)
	}
	return list[0]
}
