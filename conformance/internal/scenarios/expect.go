package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/internal/harness/hostprog"
)

// forJob prefixes the descriptions of expectations with the job's name, for scenarios that have
// several jobs.
func forJob(job string, all ...Expectation) []Expectation {
	for i := range all {
		all[i].Says = job + ": " + all[i].Says
		if e := all[i].withoutHistory; e != nil {
			all[i].withoutHistory = &forJob(job, *e)[0]
		}
	}
	return all
}

// history expects the job's history to consist of exactly these rows. A row has the format of
// [Record.rows], and may begin with lastSlot.
func history(job string, rows ...string) Expectation {
	description := "history: " + strings.Join(rows, "; ")
	if len(rows) == 0 {
		description = "history: nothing"
	}

	return Expectation{Says: description, withoutHistory: new(reportedRuns(job, rows...)), Check: func(r *Record) (string, error) {
		want := make([]string, len(rows))
		for i, row := range rows {
			want[i] = r.expandLastSlot(job, row)
		}

		if got := r.rows(job); !slices.Equal(got, want) {
			return "", fmt.Errorf("the history of %q is\n\t%s\nwant\n\t%s", job, strings.Join(got, "\n\t"), strings.Join(want, "\n\t"))
		}
		return "", nil
	}}
}

// reportedRuns is [history] for a backend that keeps none. It expects the instances' events to show
// the attempts and outcomes of the rows.
func reportedRuns(job string, rows ...string) Expectation {
	// Only a store lists a run as running after its instance has died or abandoned it.
	asReported := strings.NewReplacer(" scheduled ", " ", "running", noOutcome)
	list := asReported.Replace(strings.Join(rows, "; "))

	description := "the instances report: " + list + " (the backend keeps no history)"
	return Expectation{Says: description, Check: func(r *Record) (string, error) {
		var reported []string
		for _, s := range r.runs(job) {
			reported = append(reported, fmt.Sprintf("%s #%d %s", r.slot(s.Slot), s.Attempt, s.outcome()))
		}

		if got, want := strings.Join(reported, "; "), r.expandLastSlot(job, list); got != want {
			return "", fmt.Errorf("the instances report %q for %q; want %q", got, job, want)
		}
		return "", nil
	}}
}

// logMatches expects the instances' events and the store's history to agree on which instance ran
// each attempt.
func logMatches(job string) Expectation {
	const description = "each attempt in the history was run by the instance that it names, and by no other"
	runOnce := &Expectation{Says: "no attempt was run twice", Check: func(r *Record) (string, error) {
		_, err := r.runners(job)
		return "", err
	}}

	return Expectation{Says: description, withoutHistory: runOnce, Check: func(r *Record) (string, error) {
		ran, err := r.runners(job)
		if err != nil {
			return "", err
		}

		for _, a := range r.History[job] {
			k := grantKey{job: job, slot: a.Slot, attempt: a.Attempt}
			name := hostprog.NameOf(a.Instance)
			if ran[k] != name {
				return "", fmt.Errorf("the history shows that %s ran attempt %d of %s, but the instances' events show %q",
					name, a.Attempt, r.slot(a.Slot), ran[k])
			}
			delete(ran, k)
		}

		for k, name := range ran { // report any attempt that remains
			return "", fmt.Errorf("%s ran attempt %d of %s, which is missing from the history", name, k.attempt, r.slot(k.slot))
		}
		return "", nil
	}}
}

// runners returns the instance that ran each attempt of the job, or an error if an attempt ran twice.
func (r *Record) runners(job string) (map[grantKey]string, error) {
	ran := map[grantKey]string{}
	for _, s := range r.runs(job) {
		k := grantKey{job: job, slot: s.Slot, attempt: s.Attempt}
		if other, twice := ran[k]; twice {
			return nil, safetyErrorf("attempt %d of %s was run by %s and by %s", s.Attempt, r.slot(s.Slot), other, s.Instance)
		}
		ran[k] = s.Instance
	}
	return ran, nil
}

// startedWithin expects an attempt to start within bound, plus Timing.Margin, of an action: attempt
// 2 is measured from the first such action, and attempt 3 from the second.
func startedWithin(job string, attempt int, act string, bound func(Timing) time.Duration, rule string) Expectation {
	description := fmt.Sprintf("attempt %d begins within %s of the %s", attempt, rule, pick(attempt == 3, "second ", "")+act)
	return Expectation{Says: description, Check: func(r *Record) (string, error) {
		took, err := r.untilStart(job, attempt, act)
		if err != nil {
			return "", err
		}

		limit := bound(r.Timing)
		if took > limit+r.Timing.Margin {
			err = fmt.Errorf("the attempt started after %.2f s; the bound is %v, and the margin %v", took.Seconds(), limit, r.Timing.Margin)
		}
		return fmt.Sprintf("%.2f s, bound %v", took.Seconds(), limit), err
	}}
}

// untilStart returns the time from the action that ended the previous attempt to the start of the
// given attempt.
func (r *Record) untilStart(job string, attempt int, act string) (time.Duration, error) {
	a := r.act(act, attempt-1)
	for _, s := range r.events("started", job) {
		if s.Attempt == attempt && !a.At.IsZero() {
			return s.At.Sub(a.At), nil
		}
	}
	return 0, fmt.Errorf("no attempt %d was started after a %s", attempt, act)
}

// takenOverAfter expects a standby to take over in time after an action that stops the holder's
// heartbeats.
func takenOverAfter(act string) Expectation {
	return startedWithin(job, 2, act, Timing.takeover, "lease + 2 heartbeats")
}

// ranAgain adds the expectations that attempt 1 was interrupted, and that a standby completed the
// run after the lease expired.
func ranAgain(more ...Expectation) []Expectation {
	return append(more, neverEarly(), history(job, firstAttemptRow+"interrupted", takeoverRow+"success"), logMatches(job), nothingOpen())
}

// ranOnce adds the expectations that the run had exactly one attempt, with the given status in the
// history.
func ranOnce(status string, more ...Expectation) []Expectation {
	return append(more, starts(job, 1), history(job, firstAttemptRow+status), logMatches(job))
}

// neverEarly expects every takeover to happen only after the previous attempt's lease was released
// or expired, measured from its last successful renewal.
func neverEarly() Expectation {
	const description = "no attempt was granted before the previous attempt's lease expired"
	return Expectation{Says: description, Check: func(r *Record) (string, error) {
		return "", r.checkNeverEarly(r.holds())
	}}
}

// clockGrain is the tolerance for comparing two times that were each rounded to whole milliseconds.
const clockGrain = 2 * time.Millisecond

// checkNeverEarly compares the grant of each attempt with the lease of the previous attempt of its
// run.
func (r *Record) checkNeverEarly(holds []hold) error {
	last := map[runKey]hold{}
	for _, h := range byToken(holds) {
		k := runKey{job: h.Job, slot: h.Slot}
		before, ok := last[k]
		mustAwaitExpiry := ok && before.Token < h.Token && !before.released
		if mustAwaitExpiry && h.from.Before(before.to.Add(-clockGrain)) {
			return safetyErrorf("%s: attempt %d of %s was granted to %s %v before the lease of attempt %d was over",
				h.Job, h.Attempt, r.slot(h.Slot), h.Instance, before.to.Sub(h.from), before.Attempt)
		}
		last[k] = h
	}
	return nil
}

// oneAtATime expects that no two handlers of the job overlap. An overlap is a safety violation only
// if both attempts succeeded.
func oneAtATime(job string) Expectation {
	return Expectation{Says: "one run at a time", Check: func(r *Record) (string, error) {
		if n, a, b := r.overlapping(job); n > 1 {
			err := fmt.Errorf("%s (%s) and %s (%s) ran concurrently", r.slot(a.Slot), a.Instance, r.slot(b.Slot), b.Instance)
			if r.succeeded(a) && r.succeeded(b) { // otherwise one may have lost its lease in a stall
				err = safetyError{err}
			}
			return "", err
		}
		return "", nil
	}}
}

// runsConcurrently expects at least the given number of the job's handlers to run at the same time.
func runsConcurrently(job string, minRuns int) Expectation {
	return Expectation{Says: fmt.Sprintf("at least %d copies run concurrently", minRuns), Check: func(r *Record) (string, error) {
		n, _, _ := r.overlapping(job)
		figure := fmt.Sprintf("%d concurrently", n)
		if n < minRuns {
			return figure, fmt.Errorf("at most %d handlers ran concurrently", n)
		}
		return figure, nil
	}}
}

// overlapping returns the largest number of the job's handlers that ran concurrently, and two of
// those handlers.
func (r *Record) overlapping(job string) (peak int, a, b run) {
	runs := r.runs(job)
	for i, current := range runs {
		n := 1
		for j, other := range runs {
			hasStarted := !other.At.After(current.At)
			isStillRunning := other.end.IsZero() || other.end.After(current.At)
			if i != j && hasStarted && isStillRunning {
				n++
				if n > peak {
					a, b = other, current
				}
			}
		}
		peak = max(peak, n)
	}
	return peak, a, b
}

// skips expects an instance to report that it skipped a slot, given as an offset from time zero,
// for the given reason.
func skips(job, slot, reason string) Expectation {
	return Expectation{Says: fmt.Sprintf("%s is skipped: %s", slot, reason), Check: func(r *Record) (string, error) {
		n := 0
		for _, l := range r.events("skipped", job) {
			if r.slot(l.Slot) == r.expandLastSlot(job, slot) && l.Reason == reason {
				n++
			}
		}

		if n == 0 {
			return "", fmt.Errorf("no instance reported skipping %s with reason %s", slot, reason)
		}
		return fmt.Sprintf("by %d instances", n), nil
	}}
}

// emits expects the instance with the role to emit the event what for the job. match, if not nil,
// filters the events.
func emits(role, what, job, description string, match func(hostprog.Line) bool) Expectation {
	return Expectation{Says: description, Check: func(r *Record) (string, error) {
		for _, l := range r.events(what, job) {
			if role != "" && l.Instance != r.Roles[role] {
				continue
			}
			if match == nil || match(l) {
				return "at " + r.since(l.At), nil
			}
		}
		return "", fmt.Errorf("%s %s never emitted %q for job %q", role, r.Roles[role], what, job)
	}}
}

// neverEmits expects that no instance emits the event what for the job.
func neverEmits(what, job, description string) Expectation {
	return Expectation{Says: description, Check: func(r *Record) (string, error) {
		if emitted := r.events(what, job); len(emitted) > 0 {
			return "", fmt.Errorf("%s emitted %q at %s", emitted[0].Instance, what, r.since(emitted[0].At))
		}
		return "", nil
	}}
}

// probed expects the script's direct store query with the given name to have returned want.
func probed(name, want, description string) Expectation {
	return Expectation{Says: description, Check: func(r *Record) (string, error) {
		if got := r.Probes[name]; got != want {
			return "", fmt.Errorf("the store returned %q; want %q", got, want)
		}
		return "", nil
	}}
}

// staleFinishRefused verifies that the store did not record the finish that [staleFinish] sent.
func staleFinishRefused(probe, description string) Expectation {
	answered := probed(probe, "lost", description)
	return Expectation{Says: description, Check: func(r *Record) (string, error) {
		if r.Probes[probe] == "recorded" {
			return "", safetyErrorf("the store recorded a finish with the token of an attempt that was taken over")
		}
		return answered.Check(r)
	}}
}

// nothingOpen expects the store to have no unfinished runs at the end.
func nothingOpen() Expectation {
	return Expectation{Says: "at the end nothing is running", Check: func(r *Record) (string, error) {
		if len(r.Open) > 0 {
			return "", fmt.Errorf("the store still has unfinished runs: %+v", r.Open)
		}
		return "", nil
	}}
}

// starts expects the job's handler to start exactly n times.
func starts(job string, n int) Expectation {
	return Expectation{Says: "the handler is started " + howOften(n), Check: func(r *Record) (string, error) {
		if got := len(r.events("started", job)); got != n {
			return "", fmt.Errorf("%q was started %s", job, howOften(got))
		}
		return "", nil
	}}
}

func howOften(n int) string {
	if n == 1 {
		return "once"
	}
	return fmt.Sprintf("%d times", n)
}

// watchedAfterRestart verifies that a restarted instance became a standby for the run after all
// instances were killed.
func watchedAfterRestart(r *Record) (string, error) {
	killed := r.act("kill -9", 1).At
	for _, l := range r.events("backup", job) {
		isRestarted := strings.Contains(l.Instance, ".") // as in "A.2"
		if l.At.After(killed) && isRestarted {
			return "at " + r.since(l.At), nil
		}
	}
	return "", fmt.Errorf("no instance became a standby after %s", r.since(killed))
}
