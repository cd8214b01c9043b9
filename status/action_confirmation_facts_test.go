package status

import (
	"net/http"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

func exemptJ(h history) { h.check(h.lee().Resume(h.t.Context(), "j")) }

// markJ stores "Pause all" only in the job's own pause.
func markJ(h history) {
	h.check(h.Pause(h.t.Context(), store.PauseRequest{Job: "j", Until: store.Forever, By: "lee" + store.ForAll}))
}

func failRepeat(h history) {
	holder := "a" + control.AskedBy + "lee" + control.RerunSuffix(jobOf(h.t.(*testing.T), h.Store).Newest)
	h.run(run{job: "j", slot: time.Now(), on: holder, byHand: true, took: time.Millisecond, outcome: store.OutcomeFailed, text: "again"})
}

// The form and its submission reach different instances.
func TestFormOverridesOnlyWhatItHasShown(t *testing.T) {
	for name, c := range map[string]struct {
		before, meanwhile func(history)
		query, want       string
	}{
		"pause all ends an exemption":   {pauseAll, exemptJ, "?do=pause", "New: This ends the exemption of j"},
		"pause overrides an exemption":  {pauseAll, exemptJ, "?job=j&do=pause", "New: The job is exempt from the pause of all jobs"},
		"pause replaces a pause":        {requestRun, pauseJ, "?job=j&do=pause", "New: The new pause replaces another"},
		"resume overrides pause all":    {pauseJ, pauseAll, "?job=j&do=resume", "New: All jobs are paused by lee"},
		"resume ends a pause by name":   {pauseAll, pauseJ, "?job=j&do=resume", "New: The job is paused by lee"},
		"resume all ends a second one":  {pauseAll, pauseAll, "?do=resume", "New: All jobs are paused by lee"},
		"resume all ends a newer mark":  {markJ, func(h history) { exemptJ(h); h.advance(time.Second); markJ(h) }, "?do=resume", "New: All jobs"},
		"run ignores a pause":           {func(history) {}, pauseJ, "?job=j&do=run", "New: The job is paused by lee"},
		"run ignores pause all":         {func(history) {}, pauseAll, "?job=j&do=run", "New: All jobs are paused by lee"},
		"run follows a failed repeat":   {func(history) {}, failRepeat, "?job=j&do=run", "New: lee already repeated this slot"},
		"repeat follows a failed one":   {func(history) {}, failRepeat, "?do=repeat", "New: The slot of j was already repeated"},
		"stop ends a run that is newer": {requestRun, crashRun, stopJ, "New: This stops the unfinished run"},
	} {
		t.Run(name, func(t *testing.T) {
			atNoon(t, func(t *testing.T) {
				h := failedJob(t)
				c.before(h)
				outdated := form(t, pageOf(t, h.Store, asKim), c.query)
				h.advance(time.Second)
				c.meanwhile(h)
				h.advance(time.Second)

				r, text := post(pageOf(t, h.Store, asKim), c.query, outdated)
				if r.StatusCode != http.StatusConflict {
					t.Fatalf("status = %s, want 409", r.Status)
				}
				wantText(t, pageText(text), "Nothing was changed", c.want)

				submit(t, pageOf(t, h.Store, asKim), c.query, repeatForm(text)) // the form has now shown the fact
			})
		})
	}
}

func TestSecondTabDoesNotShortenPause(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		const query = "?job=j&do=pause"
		page := pageOf(t, failedJob(t).Store, asKim)
		values := form(t, page, query)
		values.Set("why", "new disks")
		for _, length := range []string{"1h", "0"} { // the second tab may extend the pause
			values.Set("for", length)
			submit(t, page, query, values)
		}

		values.Set("for", "4h")
		wantConflict(t, page, query, values, "New: The new pause replaces another")
	})
}

func TestPauseAllNamesWaitingRetries(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		page := pageOf(t, retriedJob(t).Store, asKim)
		wantText(t, pageText(get(t, page, "?do=pause")), pauseDropsRetries, "1 job is waiting for a retry: j.")
	})
}

func TestFormsForAllJobsNameBothOperators(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := failedJob(t)
		pauseAll(h)
		page := pageOf(t, h.Store, asKim)
		outdated := form(t, page, "?do=resume")

		values := form(t, page, "?do=pause")
		values.Set("why", "new disks")
		for range 2 { // a double click
			h.advance(time.Second)
			submit(t, page, "?do=pause", values)
		}

		h.advance(2 * refreshInterval)
		wantText(t, pageText(get(t, page, "?do=pause")), "already paused by lee", "already paused by kim")
		wantConflict(t, page, "?do=resume", outdated, "New: All jobs are paused by lee", "(also by kim: new disks). The pause lasts")
	})
}

func TestStopOfFrequentJobIncludesOneLaterRun(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := newHistory(t)
		startRun := func() {
			h.advance(time.Minute) // the lease of the previous run expires
			h.run(run{job: "j", schedule: core.Every(5 * time.Second).String(), slot: time.Now(), on: "a"})
			h.advance(time.Minute)
		}

		startRun()
		values := form(t, pageOf(t, h.Store, asKim), stopJ)
		startRun()
		for range 2 {
			wantText(t, submit(t, pageOf(t, h.Store, asKim), stopJ, values), "Stopped.")
		}

		startRun()
		_, text := post(pageOf(t, h.Store, asKim), stopJ, values)
		wantText(t, pageText(text), "Nothing was changed", "New: An earlier run has been stopped")
		if !jobOf(t, h.Store).Unfinished {
			t.Error("the resent form has stopped another run")
		}
	})
}

func TestStopOfRunThatEndedByItselfIsRefused(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := failedJob(t)
		crashRun(h)
		page := pageOf(t, h.Store, asKim)
		submit(t, page, stopJ, form(t, page, stopJ)) // an earlier stop must not count

		crashRun(h)
		values := form(t, page, stopJ)
		h.run(run{job: "j", slot: time.Now(), on: "a", took: time.Second, outcome: store.OutcomeSuccess})

		_, text := post(page, stopJ, values)
		wantText(t, pageText(text), "Nothing was changed: the job has no unfinished run")
	})
}

func TestRefusedFormKeepsItsInputs(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := failedJob(t)
		page := pageOf(t, h.Store, asKim)
		const runJ = "?job=j&do=run&new=1"
		values := form(t, page, runJ)
		values.Set("why", "a test")
		h.advance(maxFormAge + time.Minute)

		_, text := post(page, runJ, values)
		wantNoText(t, text, " checked>")

		values.Set("skip", "1")
		_, text = post(page, runJ, values)
		wantText(t, text, "Nothing was changed", " checked>", `value="a test"`, `name="new"`)
	})
}

func TestOutdatedStopNamesWhoStoppedTheRun(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h := failedJob(t)
		crashRun(h)
		ofKim, ofLee := pageOf(t, h.Store, asKim), pageOfLee(t, h)
		outdated := form(t, ofLee, stopJ)

		submit(t, ofKim, stopJ, form(t, ofKim, stopJ))
		wantConflict(t, ofLee, stopJ, outdated, "Nothing was changed: the run was already stopped by kim")
	})
}
