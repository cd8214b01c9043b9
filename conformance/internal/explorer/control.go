package explorer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/history/allowed"
)

// The keys and prefixes are appended to sequence.prefix. They include characters that some store
// treats as wildcards or separators.
var (
	controlKeys     = []string{"a", "A", "a/b", "a.b", "a*", "a_", "é"}
	controlPrefixes = []string{"", "", "a", "a/", "a*", "a_", "%", "é"}
	controlValues   = []string{`{}`, `{"b": 1.0,  "a": 2}`, " [1e2]\n", `"é😀 <%20>"`, `null`, `10`}
)

func (e *explorer) drawKey() string { return e.prefix + pick(e, controlKeys...) }

// wrongVersions returns the versions that a careless comparison could confuse with version. For a
// small version, some of them are equal to it.
func wrongVersions(version int64) []int64 {
	return []int64{0, max(0, version-1), version + 1, version / 10, version * 10, version + 1<<32}
}

func (e *explorer) putSomeRecords() {
	var records []store.ControlRecord
	for range 1 + e.r.IntN(4) {
		key := e.drawKey()
		record := store.ControlRecord{Key: key, Value: pick(e, controlValues...), Version: e.records[key].Version}
		if e.chance(35) {
			record.Version = pick(e, wrongVersions(record.Version)...)
		}

		isDuplicate := slices.ContainsFunc(records, func(other store.ControlRecord) bool { return other.Key == key })
		if !isDuplicate {
			records = append(records, record)
		}
	}

	e.putRecords(records...)
}

func (e *explorer) putRecords(records ...store.ControlRecord) {
	q := store.PutControlRequest{Records: records}
	c := e.begin(q)
	got := c.PutControl(q)
	e.record(got.Now, describe(q), describe(got), e.prefix)

	for i, record := range records {
		stored := e.records[record.Key].Version
		if want := record.Version == stored; got.Written[i] != want {
			e.fail("R-CONTROL-1", e.prefix, fmt.Sprintf("Written: %t for %q, whose stored version is %d", want, record.Key, stored))
		}
		if got.Written[i] {
			record.Version++
			e.records[record.Key] = record
		}
	}
}

func (e *explorer) readSomeRecords() {
	q := store.GetControlRequest{Limit: pick(e, 1, 2, 10, store.MaxControlRecords)}
	switch {
	case !e.supports.controlListing || e.chance(50):
		for range 1 + e.r.IntN(6) { // a key may occur twice, and Limit does not apply
			q.Keys = append(q.Keys, e.drawKey())
		}
	case !e.isolated || e.chance(80):
		q.Prefix = e.prefix + pick(e, controlPrefixes...)
	}

	e.readRecords(q)
}

// readRecords compares the union of all pages, because a record may appear on several pages.
func (e *explorer) readRecords(q store.GetControlRequest) {
	want := slices.DeleteFunc(slices.Collect(maps.Values(e.records)), func(record store.ControlRecord) bool {
		matchesKeys := q.Keys == nil || slices.Contains(q.Keys, record.Key)
		return !strings.HasPrefix(record.Key, q.Prefix) || !matchesKeys
	})
	byKey := func(a, b store.ControlRecord) int { return cmp.Compare(a.Key, b.Key) }
	slices.SortFunc(want, byKey)

	rule := "R-CONTROL-5"
	if q.Keys != nil {
		rule = "R-CONTROL-3"
	}

	var records []store.ControlRecord
	c := e.begin(q)
	for range maxPages {
		got := c.GetControl(q)
		e.record(got.Now, describe(q), describe(got), e.prefix)
		records = append(records, got.Records...)

		q.Page = got.Next
		if q.Page == "" {
			records = slices.DeleteFunc(records, func(record store.ControlRecord) bool { return e.isLeftover(record.Key) })
			slices.SortFunc(records, byKey)
			records = slices.Compact(records)
			if !slices.Equal(records, want) {
				e.fail(rule, e.prefix, contrast(want, records, func(a, b store.ControlRecord) bool { return a == b }))
			}
			return
		}
	}
	e.fail(rule, e.prefix, fmt.Sprintf("a last page within %d pages", maxPages))
}

// pruneSome prunes one or both jobs of the episode. It often ends their runs first, because most
// jobs would otherwise be kept for an unfinished run.
func (e *explorer) pruneSome() {
	first, second := e.episode.jobs[0], e.episode.jobs[1]
	jobs := pick(e, []*job{first}, []*job{first, second}, []*job{second, first})
	if e.chance(60) {
		for _, g := range e.openGrants(first) {
			e.finish(first, g.End(store.OutcomeSuccess, ""))
		}
		e.sleep(5 * time.Millisecond)
		e.readUnfinished([]string{first.name}) // advances e.now past the last token
	}

	e.prune(e.drawPrune(jobs))
}

func (e *explorer) prune(q store.PruneRequest) {
	var jobs []*job
	for _, named := range q.Jobs {
		jobs = append(jobs, e.findJob(named.Job))
	}

	c := e.begin(q)
	if q.Before > e.now {
		got, err := store.Prune(e.r.Context(), c.Store(), q)
		e.record(got.Now, describe(q), describeResult(got, err), namesOf(jobs)...)
		e.wantRejected("R-PRUNE-6", jobs[0].name, err, "Before is in the store's future")
		return
	}

	called := time.Now()
	got := c.Prune(q)
	took := time.Since(called).Milliseconds() + allowed.Tolerance
	e.record(got.Now, describe(q), fmt.Sprintf("Kept: %q, Now: %d", got.Kept, got.Now), append(namesOf(jobs), e.prefix)...)

	for i, j := range jobs {
		record := q.Jobs[i].Record
		// The store may evaluate each job at any time during the call, so a pause that ends meanwhile
		// allows both results.
		evaluatedAt := got.Now + took
		if got.Kept[i] == store.KeepPaused {
			evaluatedAt = got.Now - took
		}
		want := j.leases().keepReason(evaluatedAt, q.Before)
		if stored, exists := e.records[record.Key]; want == 0 && exists && stored != record {
			want = store.KeepRecordChanged
		}

		// Record the rule, because a wrong prune may show only in a later response.
		rule := pruneRule(cmp.Or(want, got.Kept[i]))
		e.pruneRules[j.name] = rule
		if _, exists := e.records[record.Key]; exists {
			e.pruneRules[e.prefix] = rule
		}

		if got.Kept[i] != want {
			e.fail(rule, j.name, fmt.Sprintf("%q for job %q", want, j.name))
		}
		if want == 0 { // no reason to keep the job, so the store has deleted it
			j.rules = newLeaseChecker(e.supports.pause)
			j.settings = nil
			delete(e.records, record.Key)
		}
	}
}

// drawPrune returns a request whose Before is often at a boundary, and whose records are absent,
// current or outdated.
func (e *explorer) drawPrune(jobs []*job) store.PruneRequest {
	first := e.episode.jobs[0]
	token := int64(first.leases().lastToken)
	before := pick(e, e.now, e.now, e.now, token, token+1, first.slot+1)
	q := store.PruneRequest{Before: max(1, min(e.now, before))}
	if e.chance(5) {
		q.Before = e.estimateNow() + 24*time.Hour.Milliseconds()
	}

	offset := e.r.IntN(len(controlKeys))
	for i, j := range jobs {
		key := e.prefix + controlKeys[(offset+i)%len(controlKeys)]
		record := cmp.Or(e.records[key], store.ControlRecord{Key: key, Value: "{}", Version: 1})
		switch change := e.r.IntN(5); {
		case change == 0 || !e.supports.control: // no record
			record = store.ControlRecord{}
		case change == 1: // another version
			record.Version = max(1, pick(e, wrongVersions(record.Version)...))
		case change == 2: // the same version with another value
			record.Value += " "
		}
		q.Jobs = append(q.Jobs, store.PruneJob{Job: j.name, Record: record})
	}
	return q
}
