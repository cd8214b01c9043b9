package status

import (
	"maps"
	"net/url"
	"strconv"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// paramListFrom is the query parameter with which the job page lists the slots of a range one by one. Its
// value is the newest slot to list.
const paramListFrom = "list"

// slotLink is a slot of a range, with the link to the form that runs it.
type slotLink struct {
	Slot int64
	URL  string
}

// rerunLink returns the link to the form that runs a past slot of job.
func rerunLink(job string, slot int64) string {
	return link("job", job, "do", "run", "rerun", strconv.FormatInt(slot, 10))
}

// offerRange makes every slot of a range runnable. A range can have thousands of slots, so the entry lists
// them only if query selects it, and then slotsPerPage at a time.
func (v *slotView) offerRange(job *row, query url.Values) {
	from, err := strconv.ParseInt(query.Get(paramListFrom), 10, 64)
	if err != nil || from < v.First || from > v.Last {
		v.ListURL = v.listLink(query, v.Last)
		return
	}

	schedule := overview.Within(job.storedSchedule, job.Window())
	for at := schedule.Prev(store.Time(from)); !at.IsZero() && at.UnixMilli() >= v.First; {
		slot := at.UnixMilli()
		if len(v.Listed) == slotsPerPage {
			v.ListURL = v.listLink(query, slot)
			return
		}

		v.Listed = append(v.Listed, slotLink{Slot: slot, URL: rerunLink(job.Name(), slot)})
		at = schedule.Prev(store.Time(slot - 1))
	}
}

// listLink returns the link to the current page with the range's slots listed, starting at from.
func (v *slotView) listLink(query url.Values, from int64) string {
	query = maps.Clone(query)
	query.Del("done")
	query.Set(paramListFrom, strconv.FormatInt(from, 10))
	return "?" + query.Encode() + "#range-" + strconv.FormatInt(v.First, 10)
}
