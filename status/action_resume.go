package status

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"strconv"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/control"
	"github.com/anarchon-go/anarchon/internal/operator"
	"github.com/anarchon-go/anarchon/internal/overview"
)

// resume resumes a job, or all jobs if job is empty. shown is the [pauseID] of the form, or empty if
// the request names no pause.
func (h *handler) resume(ctx context.Context, op operator.Operator, job, shown string) (done string, err error) {
	if job == "" {
		if err = checkPauseOfAll(ctx, op.Store, shown); err == nil {
			_, err = op.ResumeAll(ctx)
		}
		return "resume", err
	}
	if err := h.checkJob(ctx, job); err != nil {
		return "", err
	}
	inv, err := operator.ReadInventory(ctx, op.Store, job)
	if err != nil {
		return "", notApplied{err}
	}
	own, n := inv.States[job].Pause, &inv.Records.Namespace.Value
	if err := checkPause(shown, own, n, job, inv.Now); err != nil {
		return "", err
	}
	done = "resume"
	if pauseOfAll(own, n, job, inv.Now).Stands(inv.Now) {
		done = doneExempt
	}
	_, err = op.Resume(ctx, job)
	return done, err
}

// checkPauseOfAll is like checkPause for the pause of all jobs.
func checkPauseOfAll(ctx context.Context, s store.Store, shown string) error {
	if shown == "" {
		return nil
	}
	if records, err := operator.Read(ctx, s); err == nil && records.Namespace.Value.Pause.Whole().Stands(records.Now) {
		return checkPause(shown, store.Pause{}, &records.Namespace.Value, "", records.Now)
	}
	inv, err := operator.ReadInventory(ctx, s)
	if err != nil {
		return notApplied{err}
	}
	var mark store.Pause
	for _, job := range inv.Names() {
		mark = newerMark(mark, inv.States[job].Pause, inv.Now)
	}
	return checkPause(shown, mark, &inv.Records.Namespace.Value, "", inv.Now)
}

// checkPause returns a refusal if a form has named other pauses than those that are active now.
func checkPause(shown string, own store.Pause, n *control.Namespace, job string, now int64) error {
	if shown == "" || shown == pauseID(own, n, job, now) {
		return nil
	}
	var active string
	if own.Stands(now) && !own.IsForAll() {
		active = " Now it is " + own.String() + "."
	}
	if all := pauseOfAll(own, n, job, now); all.Stands(now) {
		active += " All jobs are " + all.String() + "."
	}
	if active == "" {
		return operator.Refusal("the pause that the form showed has already ended.")
	}
	return operator.Refusal("the pause has changed since the form was shown." + active)
}

// pauseID identifies the active pauses of a job, or of the namespace if job is empty. own is the
// job's own pause, and n may be nil.
func pauseID(own store.Pause, n *control.Namespace, job string, now int64) string {
	id := fnv.New64a()
	if own.Stands(now) && !own.IsForAll() {
		fmt.Fprintf(id, "%d %d %q", own.From, own.Until, own.String())
	}
	if all := pauseOfAll(own, n, job, now); all.Stands(now) {
		fmt.Fprintf(id, "all %d %d %q", all.From, all.Until, all.String())
	}
	if overview.NamespacePause(n, job).Stands(now) {
		fmt.Fprint(id, n.Pause.RepeatedAt)
	}
	return strconv.FormatUint(id.Sum64(), 36)
}

// pauseOfAll returns the pause of all jobs as it applies to a job: the namespace's if it is active,
// and otherwise the job's mark, or zero.
func pauseOfAll(own store.Pause, n *control.Namespace, job string, now int64) store.Pause {
	if all := overview.NamespacePause(n, job); all.Stands(now) {
		return all
	}
	return newerMark(store.Pause{}, own, now)
}

// newerMark returns p if it is an active mark of a pause of all jobs that follows mark, and
// otherwise mark.
func newerMark(mark, p store.Pause, now int64) store.Pause {
	if p.Stands(now) && p.IsForAll() && cmp.Or(cmp.Compare(p.From, mark.From), cmp.Compare(p.Until, mark.Until), cmp.Compare(p.String(), mark.String())) > 0 {
		return p
	}
	return mark
}

// describeResume names the pauses that resuming the job ends or overrides.
func (q *confirmation) describeResume(j *row) {
	q.Targets = []target{{"pause", pauseID(j.Pause, j.Namespace, j.Name(), j.Now)}}
	if j.Pause.Stands(j.Now) && !j.Pause.IsForAll() {
		q.addEffect(0, "The job is %s.", j.Pause.String())
	}
	if all := pauseOfAll(j.Pause, j.Namespace, j.Name(), j.Now); all.Stands(j.Now) {
		q.addEffect(0, "All jobs are %s. Resuming overrides that pause for this job. The other jobs stay paused.", all.String())
		q.addEffect(0, "To undo that, use \"Pause all\" again, or pause this job.")
	}
}
