package explorer

import (
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// job is what the explorer knows about one job.
type job struct {
	name    string
	rules   checker
	slotGap int64                // milliseconds between slots
	slot    int64                // the slot around which claims are drawn; it follows the grants
	claims  []store.ClaimRequest // every claim that was sent
	grants  []kit.Grant          // every grant, without repetitions
	// settings holds the claims whose fingerprint and history size the store may have: the last
	// granted claim and the claims after it.
	settings []store.ClaimRequest
}

// checker applies the rules of one kind of store to one job. Each method takes a response, and
// returns "" if the rules allow it, and otherwise the expected response.
type checker interface {
	claim(q store.ClaimRequest, got store.ClaimAnswer) (want string)
	finish(q store.FinishRequest, got store.FinishAnswer) (want string)
	// claimRule returns the id of the rule that a response breaks, after claim has rejected it.
	claimRule(q store.ClaimRequest, got store.ClaimAnswer) string
	// history takes the attempts of all pages.
	history(got []store.Attempt) (want string)
	// state takes the zero value for a job that the response omits. It ignores the fields Job,
	// Fingerprint and HistorySize.
	state(now int64, got store.JobState) (want string)
	// newest returns the highest granted slot, and false if there is none.
	newest() (int64, bool)
	// lastAttempt returns the number of the slot's last attempt, or 0.
	lastAttempt(slot int64) int
}

func (e *explorer) newJob(name string) *job {
	j := &job{name: name, slotGap: pick[int64](e, 1, 1000, 1000), slot: e.r.Slot(0)}
	if e.chance(30) {
		j.slot = e.estimateNow() + time.Hour.Milliseconds()
	}

	if e.r.Leases() {
		j.rules = newLeaseChecker(e.supports.pause)
	} else {
		j.rules = newClaimOnlyChecker(e.r.Description())
	}

	e.jobs = append(e.jobs, j)
	return j
}

// findJob returns the job of that name, or nil.
func (e *explorer) findJob(name string) *job {
	if i := slices.IndexFunc(e.jobs, func(j *job) bool { return j.name == name }); i >= 0 {
		return e.jobs[i]
	}
	return nil
}

// leases returns the checker of a job in a lease store.
func (j *job) leases() *leaseChecker { return j.rules.(*leaseChecker) }

// storedSettings returns the fingerprints and history sizes that a response about the job may
// carry. On a claim-only store, those of any earlier claim qualify: the store may keep them with
// each slot, and a process may refuse a slot that it knows to be taken without asking the store.
func (e *explorer) storedSettings(j *job) (fingerprints []string, sizes []int) {
	claims := j.settings
	if !e.r.Leases() {
		claims = j.claims
	}

	for _, q := range claims {
		fingerprints = append(fingerprints, q.Fingerprint)
		sizes = append(sizes, q.HistorySize)
	}
	return fingerprints, sizes
}

func namesOf(jobs []*job) (names []string) {
	for _, j := range jobs {
		names = append(names, j.name)
	}
	return names
}

// isZeroOr reports whether an optional field is either unset or has one of the values.
func isZeroOr[T comparable](got T, values ...T) bool {
	var zero T
	return got == zero || slices.Contains(values, got)
}
