package control

import (
	"maps"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// FollowMarks applies to the active namespace pause what tools without control records have done.
// Such a tool resumes a job by ending its mark, which is the job's own pause with the suffix
// [store.ForAll]. states must hold all jobs of the namespace.
//
// A job whose mark was ended in this way becomes exempt. If no other mark is active, the namespace
// pause ends instead, at the time at which the last mark ended.
func (n *Namespace) FollowMarks(states map[string]store.JobState, now int64) {
	p := &n.Pause
	if !p.Whole().Stands(now) {
		return
	}
	resumed := map[string]int64{}
	var last store.Pause
	marksRemain := false
	for job, state := range states {
		_, exempt := p.Exempt[job]
		switch mark := state.Pause; {
		case mark.Stands(now):
			marksRemain = marksRemain || mark.IsForAll()
		case !exempt && endedWithoutRecord(mark) && mark.Until > max(p.From, p.RepeatedAt):
			if resumed[job] = mark.Until; mark.Until > last.Until {
				last = mark
			}
		}
	}
	switch {
	case len(resumed) == 0:
	case !marksRemain:
		_, by, _ := strings.Cut(last.Why, endedBy)
		n.EndPause(min(last.Until, now), by)
	default:
		// Too many exemptions mean that the tool is resuming all jobs, so a later call ends the pause.
		if maps.Copy(resumed, p.Exempt); encodedSize(resumed) <= maxExemptSize {
			p.Exempt = resumed
		}
	}
}

// endedWithoutRecord reports whether p is a mark that was ended by a tool that may not have updated
// the namespace record. A tool that resumes all jobs in the record appends [store.ForAll] to its
// name when it ends the marks.
func endedWithoutRecord(p store.Pause) bool {
	return p.By == "" && WasForAll(p) && !strings.HasSuffix(p.Why, store.ForAll)
}
