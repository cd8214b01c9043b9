package operatorcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/output"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/operator"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// This file holds the prompts that name the pauses which a command overrides, and the check that
// these pauses have not changed while a prompt was waiting.

// confirmPause prompts before jobs are paused. Only the jobs among named can lose a longer pause.
func (o *invocation) confirmPause(ctx context.Context, inv *operator.Inventory, jobs, named []string, length time.Duration) error {
	overridden := func(inv *operator.Inventory) []string {
		return slices.DeleteFunc(slices.Clone(jobs), func(job string) bool {
			own := inv.States[job].Pause
			remains := own.IsForAll() && inv.Records.Namespace.Value.Pause.For(job).Stands(inv.Now) // only its mark is replaced
			return !slices.Contains(named, job) || remains || !overview.OverridesPause(own, o.by, length, inv.Now)
		})
	}

	replaced := pauseGroups{}
	for _, job := range overridden(inv) {
		replaced.add(output.PauseText(inv.States[job].Pause, o.loc), job)
	}
	var notes strings.Builder
	for pause, jobs := range replaced.all() {
		fmt.Fprintf(&notes, "This replaces the pause of %s: %s.\n", jobs, pause)
	}

	err := o.confirm(fmt.Sprintf("%sPause %s %s?", &notes, jobList(jobs), pauseLengthText(length)))
	if err != nil || !o.prompts() || inv.States == nil {
		return err
	}

	current, err := operator.ReadInventory(ctx, o.store, jobs...)
	if err != nil {
		return err
	}
	return o.checkShownPauses(inv, &current, overridden(&current)...)
}

// confirmAll prompts before all jobs are paused or resumed, and names another person's pause of all
// jobs after intro. It returns the inventory as it is after the prompt.
func (o *invocation) confirmAll(ctx context.Context, inv operator.Inventory, intro, question string) (operator.Inventory, error) {
	if p, ok := o.othersPauseOfAll(&inv); ok {
		question = fmt.Sprintf("%s: %s.\n%s", intro, output.PauseText(p, o.loc), question)
	}
	if err := o.confirm(question); err != nil || !o.prompts() {
		return inv, err
	}
	inv, _, err := o.readNamespace(ctx)
	return inv, err
}

// othersPauseOfAll returns the active pause of all jobs, if another person has set it.
func (o *invocation) othersPauseOfAll(inv *operator.Inventory) (p store.Pause, ok bool) {
	p = overview.PausesIn(inv, "").All
	return p, p.By != "" && p.By != o.by+store.ForAll
}

// warnReplacedPauseOfAll names another person's pause of all jobs in before, if res has replaced it.
func (o *invocation) warnReplacedPauseOfAll(before *operator.Inventory, res operator.AllResult) {
	earlier, ok := o.othersPauseOfAll(before)
	if !ok {
		return
	}

	replaces := func(p store.Pause) bool { return p.By == o.by+store.ForAll && p.Until >= earlier.Until }
	replacesForJob := func(u operator.JobPause) bool { return replaces(u.Pause) }
	if replaces(res.Pause) || slices.ContainsFunc(res.Jobs, replacesForJob) {
		o.warn("replaced another person's pause of all jobs: %s", output.PauseText(earlier, o.loc))
	}
}

// checkShownPauses returns a refusal if the user has confirmed a prompt, and one of the jobs is now
// paused otherwise than the prompt showed. The empty name stands for all jobs.
func (o *invocation) checkShownPauses(shown, current *operator.Inventory, jobs ...string) error {
	if !o.prompts() {
		return nil
	}

	for _, job := range jobs {
		active := overview.PausesIn(current, job)
		if active == overview.PausesIn(shown, job) || active == (overview.Pauses{}) {
			continue
		}

		var text string
		if active.ByName.By != "" {
			text = fmt.Sprintf("; %s is now %s", output.Sanitize(job), output.PauseText(active.ByName, o.loc))
		}
		if active.All.By != "" {
			text += "; all jobs are now " + output.PauseText(active.All, o.loc)
		}
		return operator.Refusal("nothing was changed, because the pause has changed since the prompt was shown" + text +
			"; to override that pause, repeat the command")
	}
	return nil
}
