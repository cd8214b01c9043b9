package status

import (
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// pauseDropsRetries is on every form that pauses, because a run may fail between the form and its submission.
const pauseDropsRetries = "A retry is dropped if the pause outlasts its deadline."

// describePause fills in the form that pauses the job.
func (form *confirmation) describePause(j *row, name string) {
	form.Question = "Pause " + name + "?"
	form.Button = "Pause it"
	form.NeedsWhy = true
	form.Example = "the mail relay is down"
	form.Lengths = pauseLengths

	all := overview.NamespacePause(j.Namespace, j.Name())
	belongsToAll := j.Pause.IsForAll() && all.Stands(j.Now)
	if p := j.Pause; p.Stands(j.Now) && !belongsToAll {
		form.addPause("The new pause replaces another: the job is", p).isCovered = func(s submitter) bool {
			return !overview.OverridesPause(p, s.Who, s.pauseLength, j.Now) && p.Why == control.EscapePauseText(s.Why)
		}
	}
	if all.Stands(j.Now) {
		form.addEffect(noTime, "All jobs are %s. The job stays paused until both pauses have ended.", all.String())
	} else if overview.NamespacePause(j.Namespace, "").Stands(j.Now) {
		form.addFact(all.Until, "The job is exempt from the pause of all jobs, and runs as soon as the new pause ends. "+
			"It was resumed individually at")
	}

	form.addEffect(noTime, "No instance starts a new run or takes over a crashed one. %s", pauseDropsRetries)
	if r := j.Retry; r != nil {
		form.addEffect(r.Deadline, "Retry %d waits for the pause to end, and is dropped if the job is still paused at", r.Number)
	}
	if r := j.OpenRequest(); r != nil {
		form.addEffect(noTime, "The manual run that %s requested is waiting, and starts despite the pause unless the request is withdrawn.", r.Who)
	}
	if len(j.Next) > 0 {
		form.addEffect(j.Next[0], "Slots that fall due during the pause are skipped and not caught up. The next is")
	}
	form.addEffect(noTime, "Restarts and deploys don't end the pause.")
}

// confirmAllJobs builds the confirmation form for pausing or resuming all jobs. namespace is
// nil if the store keeps no control records.
func confirmAllJobs(do string, rows []*row, namespace *control.Namespace, now int64) *confirmation {
	form := &confirmation{Do: do, Action: link("do", do), Back: "?"}
	namespacePaused := overview.NamespacePause(namespace, "").Stands(now)

	var pausedByName, retried []string
	var pausedWithAll, running int
	var newestMark store.Pause // the newest pause that "Pause all" set on an individual job
	for _, r := range rows {
		newestMark = overview.NewerMark(newestMark, r.Pause, now)
		switch {
		case r.Pause.Stands(r.Now) && !r.Pause.IsForAll():
			pausedByName = append(pausedByName, r.Name())
		case r.Paused():
			pausedWithAll++
		}
		if r.State == overview.StateRunning {
			running++
		}
		if r.Retry != nil {
			retried = append(retried, r.Name())
		}
	}

	form.addFactsOfAllJobs(overview.ActivePauses(newestMark, namespace, "", now).All, namespace, now)
	if do == "pause" {
		form.Question = "Pause all jobs?"
		form.Button = "Pause all"
		form.AsksWhy = true
		form.NeedsWhy = true
		form.Example = "moving the database"
		form.Lengths = pauseLengths

		form.addEffect(noTime, "No instance starts a new run of %s. %s", pluralize(len(rows)-len(pausedByName), "job", "jobs"), pauseDropsRetries)
		if len(retried) > 0 {
			form.addEffect(noTime, "%s waiting for a retry: %s.", pluralize(len(retried), "job is", "jobs are"), listNames(retried))
		}
		form.addEffect(noTime, "Jobs that are added during the pause are paused too. The pause reaches every instance within %s.",
			formatSpan(control.PauseDelay))

		form.addEffect(noTime, "Runs in progress continue: %s.", pluralize(running, "run", "runs"))
		if namespace != nil {
			for _, r := range namespace.Requests {
				if r.OpenAt(now) {
					form.addEffect(noTime, "The manual run of %s that %s requested is waiting, "+
						"and starts despite the pause unless the request is withdrawn.", overview.Clip(r.Job, 80), r.Who)
				}
			}
		}

		if len(pausedByName) > 0 {
			form.addEffect(noTime, "%s paused by name and will stay paused when you resume all: %s.",
				pluralize(len(pausedByName), "job is", "jobs are"), listNames(pausedByName))
		}
		if namespacePaused {
			form.addEffect(noTime, "The jobs stay paused until every pause of all jobs has ended.")
		}
		return form
	}

	form.Question = "Resume all jobs?"
	form.Button = "Resume all"
	if pausedWithAll == 0 && !namespacePaused {
		form.Refused = "No job is paused by \"Pause all\". Jobs that were paused individually must be resumed individually."
		return form
	}

	form.addEffect(noTime, "%s again from the next scheduled time. Slots that fell due during the pause are not caught up.",
		pluralize(pausedWithAll, "job runs", "jobs run"))
	if len(pausedByName) > 0 {
		form.addEffect(noTime, "%s paused by name and will stay paused: %s.",
			pluralize(len(pausedByName), "job was", "jobs were"), listNames(pausedByName))
	}
	return form
}

// pauseLengths has the default of "anarchon pause", so that a job does not resume during the work for
// which it was paused.
var pauseLengths = []choice{
	{Value: "15m", Text: "15 minutes"},
	{Value: "1h", Text: "1 hour"},
	{Value: "4h", Text: "4 hours"},
	{Value: "24h", Text: "1 day"},
	{Value: "168h", Text: "1 week"},
	{Value: "0", Text: "until resumed", Here: true},
}

// selectLength returns lengths with value selected, or unchanged if value is not among them.
func selectLength(lengths []choice, value string) []choice {
	if !slices.ContainsFunc(lengths, func(c choice) bool { return c.Value == value }) {
		return lengths
	}

	lengths = slices.Clone(lengths)
	for i := range lengths {
		lengths[i].Here = lengths[i].Value == value
	}
	return lengths
}
