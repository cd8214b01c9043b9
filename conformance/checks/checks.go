// Package checks holds the conformance checks, in files that begin with the name
// of their family: server/full is in server_scarce.go. What they share is in steps.go (what is
// asked), expect.go (what must be answered) and unanswered.go. The rules that they judge by
// are the promises of package promise; how to write one is in package kit.
package checks

import (
	"slices"

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/promise"
	"github.com/anarchon-go/anarchon/core/store"
)

// All returns every check, family by family.
func All() []kit.Check {
	return slices.Concat(
		describeChecks, claimChecks, takenChecks, retryChecks, fenceChecks, leaseChecks, overlapChecks, lateChecks, finishChecks,
		attemptChecks, memoryChecks, historyChecks, recallChecks, pauseChecks, nameChecks, errorChecks, batchChecks, killChecks,
		linearChecks, exploreChecks,
		freezeChecks, linkChecks, linkStateChecks, clockChecks, formatChecks, serverChecks, scarceChecks,
	)
}

// only says of all these checks which backends they judge.
func only(kind promise.Applies, family []kit.Check) []kit.Check {
	for i := range family {
		family[i].Applies = kind
	}
	return family
}

// For returns the checks that judge backends of a kind.
func For(kind store.Kind) []kit.Check {
	return slices.DeleteFunc(All(), func(c kit.Check) bool { return !c.For(kind) })
}

// Get returns the check with that id.
func Get(id string) (kit.Check, bool) {
	all := All()
	i := slices.IndexFunc(all, func(c kit.Check) bool { return c.ID == id })
	if i < 0 {
		return kit.Check{}, false
	}
	return all[i], true
}

// processes is how many plugin processes contend for a run.
const processes = 6
