package wire

import (
	"errors"
	"fmt"
	"slices"

	"github.com/anarchon-go/anarchon/core/store"
)

// FilterOpen applies req.OpenSlot to an answer that ignored it: the result names only the open jobs,
// whose newest granted slot is not req.OpenSlot. It returns any other answer unchanged.
func FilterOpen(req store.JobsRequest, a store.JobsAnswer) store.JobsAnswer {
	wantsFilter := req.OpenSlot != 0 && len(req.Jobs) > 0
	ignoredFilter := !a.Filtered && len(a.Open) == 0 // the host rejects Open without Filtered
	if !wantsFilter || !ignoredFilter {
		return a
	}

	granted := make(map[string]bool, len(a.Jobs))
	for i := range a.Jobs {
		j := &a.Jobs[i]
		granted[j.Job] = j.Granted && j.Newest == req.OpenSlot
	}

	filtered := store.JobsAnswer{Now: a.Now, Filtered: true}
	for _, name := range req.Jobs {
		if !granted[name] {
			filtered.Open = append(filtered.Open, name)
		}
	}
	return filtered
}

// CheckFilter returns an error if a filtered answer does not match req, whose names must be sorted.
// A name that was not requested may be an open job's name in another encoding. Ignoring that name
// would lose the job's slot.
func CheckFilter(req store.JobsRequest, a store.JobsAnswer) error {
	if a.Filtered && req.OpenSlot == 0 {
		return errors.New("it filtered the jobs, but the request has no open slot")
	}

	for _, name := range a.Open {
		if _, requested := slices.BinarySearch(req.Jobs, name); !requested {
			return fmt.Errorf("it listed job %.200q as open, which was not requested", name)
		}
	}
	return nil
}
