package checks

import (
	"strconv"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// manyRunsChecks tests a job whose state is large.
var manyRunsChecks = only(promise.Lease, []kit.Check{{
	ID:       "overlap/many",
	Promises: []string{"R-OVERLAP-3", "R-MEMORY-2", "R-RECALL-1"},
	Says: "160 slots of one job run concurrently, with instance names of 200 bytes: " +
		"all of them are recalled, and the oldest and the newest can be renewed and finished",
	Causes: "a value is truncated or rejected above a size, such as 64 KB in a MySQL TEXT or BLOB column; " +
		"the number of unfinished runs of a job is limited",
	Do: func(r *kit.Run) {
		c, jobName := openIsolated(r) // keeps these runs out of the recalls of other checks
		job := jobName("j")
		grants := make([]kit.Grant, 160) // more than 64 KB in the job record of package record
		for i := range grants {
			instance := padded("", store.MaxNameBytes, strconv.Itoa(i))
			grants[i] = c.Win(with(r.Ask(job, i, instance), allow))
		}
		wantSlots(r, c, job, "while all slots are held", grants...)

		for _, g := range []kit.Grant{grants[0], grants[len(grants)-1]} {
			c.Record(c.Renew(g, kit.Long), store.OutcomeSuccess, "")
		}
		wantSlots(r, c, job, "after the oldest and the newest ended", grants[1:len(grants)-1]...)
	},
}})
