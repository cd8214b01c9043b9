package record

import (
	"errors"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// wantDamaged fails unless err reports that the record with that key is damaged.
func wantDamaged(t *testing.T, what string, err error, key string) {
	t.Helper()
	if !errors.Is(err, store.ErrNotApplied) || errors.Is(err, store.ErrStoreFormat) || !strings.Contains(err.Error(), key+" is damaged") {
		t.Errorf("%s: got %v; want an error that names the damaged record %s", what, err, key)
	}
}

// Each record differs from a valid one in one field.
func TestEachFieldOfJobIsChecked(t *testing.T) {
	w := newWorld(t, kindSteps)
	mustWin(t, w.b, newClaim("j", noon))
	const at = `"2026-09-21T14:13:20.000Z"` // the slot of that claim
	intact := w.records["job.n.j"]
	with := func(field string) string { return strings.TrimSuffix(intact, "}") + "," + field + "}" } // the last duplicate wins
	paused := `{"format":1,"job":"j","pausedUntil":` + at

	for _, text := range []string{
		with(`"lastToken":0`),
		with(`"historySize":0`),
		with(`"ended":-1`),
		with(`"newest":"2026-09-21T14:13:19.000Z"`),             // before the slot of the run
		with(`"gaps":[` + at + `]`),                             // a gap without an end
		with(`"gaps":[` + strings.Repeat(at+",", 5) + at + `]`), // three gaps
		with(`"olderGaps":[` + at + `]`),
		strings.Replace(intact, `"claim":"`, `"claim":"x`, 1),
		`{"format":1,"job":"j"}`, // neither granted nor paused

		// A job that was only paused, with one field of a granted job.
		paused + `,"newest":` + at + `}`,
		paused + `,"lastToken":1}`,
		paused + `,` + strings.Replace(regexp.MustCompile(`"runs":\[.*?\]`).FindString(intact), "2026", "1969", 1) + `}`,
	} {
		w.overwrite("job.n.j", text)
		_, err := w.b.Claim(t.Context(), newClaim("j", noon+1))
		wantDamaged(t, text, err, "job.n.j")
	}

	w.overwrite("job.n.j", `{"format":2,"runs":"of another type"}`)
	if _, err := w.b.Claim(t.Context(), newClaim("j", noon+1)); !errors.Is(err, store.ErrStoreFormat) || strings.Contains(err.Error(), "backup") {
		t.Errorf("a newer format: got %v; want ErrStoreFormat, and no advice to restore a backup", err)
	}
}

// A job whose record another program overwrote is neither granted again, nor pruned, nor hidden.
func TestDamagedJobIsNotTakenForMissing(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		var logged strings.Builder
		w.b.log = slog.New(slog.NewTextHandler(&logged, nil))
		record := store.ControlRecord{Key: "k", Value: "1"}
		mustPutControl(t, w.b, record)
		record.Version++
		for _, text := range []string{`{}`, `null`, `{"cell":0}`, `"text"`} {
			w.overwrite("job.n.j", text)
			_, err := w.b.Claim(t.Context(), newClaim("j", noon))
			wantDamaged(t, "claim of "+text, err, "job.n.j")
			_, err = w.b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1})
			wantDamaged(t, "history of "+text, err, "job.n.j")
			_, err = w.b.Prune(t.Context(), store.PruneRequest{Before: noon, Jobs: []store.PruneJob{{Job: "j", Record: record}}})
			wantDamaged(t, "prune of "+text, err, "job.n.j")
		}

		for range 2 {
			_, err := w.b.Unfinished(t.Context(), store.UnfinishedRequest{})
			wantDamaged(t, "recall", err, "job.n.j")
		}
		if n := strings.Count(logged.String(), "job.n.j"); n != 1 {
			t.Errorf("the damage was logged %d times; want once:\n%s", n, &logged)
		}
	})
}

func TestDamagedAttemptIsReported(t *testing.T) {
	w := newWorld(t, kindSteps)
	w.complete(noon, 2, 100)
	key := runKey("job.n.j", noon, 1)
	w.overwrite(key, strings.TrimSuffix(w.records[key], "}")+`,"byHand":7}`)
	_, err := w.b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 9})
	wantDamaged(t, "history", err, key)
	_, err = w.b.Finish(t.Context(), store.FinishRequest{Job: "j", Slot: noon, Token: noon, Outcome: store.OutcomeSuccess})
	wantDamaged(t, "repeated finish", err, key)
}

func TestDamagedClaimIDIsReported(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		q := newClaim("j", noon)
		key := space("n").claim(q.ID)
		for _, text := range []string{`{}`, `{"job":"j","format":"one"}`} {
			w.overwrite(key, text)
			_, err := w.b.Claim(t.Context(), q)
			wantDamaged(t, text, err, key)
		}
	})
}

func TestEachFieldOfControlRecordIsChecked(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		var logged strings.Builder
		w.b.log = slog.New(slog.NewTextHandler(&logged, nil))
		for i, text := range []string{
			`{"key":"k","version":3,"value":"1"}`,
			`{"format":1,"key":"k","version":3,"value":"` + strings.Repeat("1", store.MaxControlValue+1) + `"}`,
		} {
			w.overwrite("control.n.k", text)
			for range 2 {
				if got := readControl(t, w.b, store.GetControlRequest{Keys: []string{"k"}}); got["k"].Value != damagedControl.Value {
					t.Errorf("%.50s is read as %.50s", text, got["k"].Value)
				}
			}
			if n := strings.Count(logged.String(), "control.n.k"); n != i+1 {
				t.Errorf("%d kinds of damage were logged %d times:\n%s", i+1, n, &logged)
			}
		}
	})
}

func TestNewerControlRecordStopsItsCall(t *testing.T) {
	onEveryKind(t, func(t *testing.T, w *world) {
		w.complete(noon-1, 1, 100)
		w.now += hourMS
		w.overwrite("control.n.k", `{"format":2,"version":"of another type"}`)

		newer := store.ControlRecord{Key: "k", Value: "1", Version: 1}
		_, listErr := w.b.GetControl(t.Context(), store.GetControlRequest{Limit: 9})
		_, pruneErr := w.b.Prune(t.Context(), store.PruneRequest{Before: w.now, Jobs: []store.PruneJob{{Job: "j", Record: newer}}})
		if !errors.Is(listErr, store.ErrStoreFormat) || !errors.Is(pruneErr, store.ErrStoreFormat) {
			t.Errorf("listing: %v, prune: %v; want ErrStoreFormat", listErr, pruneErr)
		}

		_, err := w.b.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{{Key: "a", Value: "1"}, newer, {Key: "z", Value: "1"}}})
		got, _ := w.b.GetControl(t.Context(), store.GetControlRequest{Keys: []string{"a", "z"}})
		if err == nil || (len(got.Records) > 0 && !store.IsUnknown(err)) {
			t.Errorf("the put returned %v and wrote %v", err, got.Records)
		}
	})
}
