package modelwalk

import (
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// ComparePrune is like [Compare], but the walks also prune jobs. The backend must implement
// [store.Pruner] and [store.Controller].
func ComparePrune(t *testing.T, s Suite) {
	t.Helper()
	newWalk := s.New
	s.New = func(t testing.TB, p Params) *Walk {
		w := newWalk(t, p)
		w.Mix.Pause *= 3 // otherwise few of the jobs to prune are paused
		w.Mix.Extra = append(w.Mix.Extra, Step{Weight: 12, Do: w.prune}, Step{Weight: 6, Do: w.finishAll})
		return w
	}

	required := []string{"pruned a job that ran", "invalid prune"}
	for reason := range store.KeepRecordChanged + 1 {
		required = append(required, "prune: "+reason.String())
	}
	Compare(t, s, required)
}

// finishAll ends the open attempts of a job. Without this step, most jobs have an unfinished run.
func (w *Walk) finishAll(ns *Namespace) {
	for _, run := range w.CompareUnfinished(ns, w.job()) {
		w.CompareFinishes(ns, store.FinishRequest{Job: run.Job, Slot: run.Slot, Token: run.Token, Outcome: store.OutcomeSuccess})
	}
}

func (w *Walk) prune(ns *Namespace) {
	req, states := w.pruneRequest(ns)
	got, gotErr := store.Prune(w.t.Context(), Pick(w.Rand, ns.Instances), req)
	w.check(ns, func(_ *reference, m *model.Store) error {
		want, err := m.Prune(w.t.Context(), req)
		return difference(req, got, gotErr, want, err)
	})
	if gotErr != nil || w.difference() != nil {
		w.Counts["invalid prune"]++
		return
	}

	for i, reason := range got.Kept {
		w.Counts["prune: "+reason.String()]++
		if reason != 0 { // the job was kept
			continue
		}

		delete(ns.versions, req.Jobs[i].Record.Key)
		if states[i].Granted {
			w.Counts["pruned a job that ran"]++
		}
	}
}

// pruneRequest returns a random request, and the state of each of its jobs.
// Before is often at a boundary: the store's time, or the first job's newest slot or token.
func (w *Walk) pruneRequest(ns *Namespace) (req store.PruneRequest, states []store.JobState) {
	m := w.references[0].store.Namespace(ns.Name) // the correct model
	keyOrder := w.Rand.Perm(len(controlKeys))
	jobOrder := w.Rand.Perm(len(w.Jobs))
	count := 1 + w.Rand.IntN(min(4, len(w.Jobs)))
	for i := range count {
		job := w.Jobs[jobOrder[i]]
		key := controlKeys[keyOrder[i]]
		req.Jobs = append(req.Jobs, store.PruneJob{Job: job, Record: w.pruneRecord(m, key)})
		states = append(states, w.recallJob(ns, m, job))
	}

	now := w.clock.Now()
	slot := states[0].Newest
	token := int64(states[0].Last.Token)
	req.Before = max(1, Pick(w.Rand, []int64{now, now, now, now + 1, now - w.Rand.Int64N(600_000), slot, slot + 1, token, token + 1}))
	return req, states
}

// recallJob returns the correct model's state of a job, or the zero value. A recall shortens the
// model's leases after the clock went back, so Unfinished first does the same in the backend.
func (w *Walk) recallJob(ns *Namespace, m *model.Store, job string) store.JobState {
	w.CompareUnfinished(ns, job)

	a, _ := m.Jobs(w.t.Context(), store.JobsRequest{Jobs: []string{job}})
	if len(a.Jobs) == 0 {
		return store.JobState{}
	}
	return a.Jobs[0]
}

// pruneRecord returns no record, the stored record, or one that differs from it.
func (w *Walk) pruneRecord(m *model.Store, key string) store.ControlRecord {
	a, _ := m.GetControl(w.t.Context(), store.GetControlRequest{Keys: []string{key}})
	record := store.ControlRecord{Key: key, Value: "{}", Version: 1}
	if len(a.Records) > 0 {
		record = a.Records[0]
	}

	switch w.Rand.IntN(5) {
	case 0:
		return store.ControlRecord{}
	case 1:
		record.Version++
	case 2:
		record.Value += " "
	}
	return record
}
