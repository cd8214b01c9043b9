package kit

import (
	"errors"
	"fmt"
	"runtime"

	"github.com/anarchon-go/anarchon/core/store"
)

// ErrNoPrune reports that a subject cannot delete jobs. Its text is the reason with which
// [Client.RequirePrune] skips a check.
var ErrNoPrune = errors.New("not applicable: the plugin does not implement the optional call Prune")

// RequirePrune ends the check as skipped if the subject cannot delete jobs. The check must belong to
// the family "prune".
func (c *Client) RequirePrune() {
	supported := mustCall(c, "prune", func() (bool, error) {
		req := store.PruneRequest{Before: 1, Jobs: []store.PruneJob{{Job: c.run.Job("probe")}}}
		_, err := store.Prune(c.run.ctx, c.Store(), req)
		if errors.Is(err, store.ErrUnsupported) {
			return false, nil
		}
		return true, err
	})

	if !supported {
		c.run.end(Skip, noFinding, ErrNoPrune.Error())
		runtime.Goexit()
	}
}

// Prune deletes jobs and ends the check on an error.
func (c *Client) Prune(req store.PruneRequest) store.PruneAnswer {
	return mustCall(c, "prune", func() (store.PruneAnswer, error) { return store.Prune(c.run.ctx, c.Store(), req) })
}

// checkPrune validates the invariants of a response to Prune.
func checkPrune(q store.PruneRequest, a store.PruneAnswer) string {
	if len(a.Kept) != len(q.Jobs) {
		return fmt.Sprintf("a prune of %d jobs must have as many results; got %d", len(q.Jobs), len(a.Kept))
	}
	return ""
}

func showPrune(q store.PruneRequest) string {
	text := fmt.Sprintf("prune of %d jobs before %d", len(q.Jobs), q.Before)
	if len(q.Jobs) > 0 {
		text += ", starting with " + shortJobName(q.Jobs[0].Job)
	}
	return text
}
