package core

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/core/store"
)

// undetectableFaults lists the store faults that the simulation cannot detect, with the reason. The
// conformance suite covers them.
var undetectableFaults = map[model.Fault]string{
	model.FaultClaimNotAtomic:    "the simulation makes one call at a time",
	model.FaultOverlapNotAtomic:  "the simulation makes one call at a time",
	model.FaultIDAnyInstance:     "core never uses a claim id twice",
	model.FaultIDAnySlot:         "core never uses a claim id twice",
	model.FaultIDAnyJob:          "core never uses a claim id twice",
	model.FaultTokenCounter:      "no store is restored from a backup here",
	model.FaultTokenHigher:       "core sends no token that it was not granted",
	model.FaultTokenAnySlot:      "core sends no token that it was not granted",
	model.FaultHeartbeatShortens: "a runner's lease has one length",
	model.FaultFinishTwice:       "core never finishes an attempt as something else",
	model.FaultErrorUncut:        "errors are short here",
	model.FaultErrorBytes:        "errors are short here",
	model.FaultHistorySizeFirst:  "history sizes don't change here",
	model.FaultHistoryPageGap:    "core reads one page",
	model.FaultHistoryPageAny:    "core reads one page",
	model.FaultRecallNamedOnly:   "core recalls without names from 1000 jobs on",
	model.FaultRecallNamespaces:  "there is one namespace here",
	model.FaultNamespaceIgnored:  "there is one namespace here",
	model.FaultNamesFolded:       "names are plain here",
	model.FaultNamesCut:          "names are plain here",
	model.FaultNamesTrimmed:      "names are plain here",
	model.FaultNamesCString:      "names are plain here",
	model.FaultSlot32Bits:        "it is 2026 here",
	model.FaultInvalidAccepted:   "core sends nothing invalid",

	model.FaultPauseIgnored:          "nobody pauses a job here",
	model.FaultPauseTakeovers:        "nobody pauses a job here",
	model.FaultPauseStopsByHand:      "nobody pauses a job here",
	model.FaultPauseStopsItsTakeover: "nobody pauses a job here",
	model.FaultPauseEndedByHand:      "nobody pauses a job here",
	model.FaultPauseStopsRunners:     "nobody pauses a job here",
	model.FaultJobsScheduleBefore:    "no job is recalled by name here",
	model.FaultRecallEndAsAsked:      "nobody looks at the end of a lease here",
}

// TestSimulationStoreFaults verifies that the simulation detects each fault of the reference store,
// which shows that the seeds exercise every rule of the protocol.
func TestSimulationStoreFaults(t *testing.T) {
	if testing.Short() || RaceDetector {
		t.Skip("simulates days for each fault")
	}
	var faults []model.Fault
	for _, f := range model.Faults(store.KindLease) {
		if undetectableFaults[f] == "" {
			faults = append(faults, f)
		}
	}
	caught := make([]string, len(faults))
	forEachSeed(len(faults), func(i uint64) bool {
		caught[i] = detectFault(faults[i])
		return true
	})
	var table strings.Builder
	for i, f := range faults {
		if caught[i] == "" {
			t.Errorf("fault %v was not detected: %s", f, f.Doc())
		}
		fmt.Fprintf(&table, "%-28v %s\n", f, caught[i])
	}
	for _, f := range slices.Sorted(maps.Keys(undetectableFaults)) {
		fmt.Fprintf(&table, "%-28v undetectable: %s\n", f, undetectableFaults[f])
	}
	t.Logf("\n%s", &table)
}

// detectFault returns the first invariant that a store with fault f violates, and the seed, or ""
// if there is none. It tries the seeds of the hard profile first.
func detectFault(f model.Fault) string {
	const hard, others = 40, 30
	for k := range uint64(hard + others) {
		seed := 8*k + 7
		if k >= hard {
			seed = k - hard
		}
		plan := planForSeed(seed, 6*time.Hour)
		if plan.kind != store.KindLease {
			continue
		}
		plan.fault = f
		if w := simulate(plan); w.violation != nil {
			return fmt.Sprintf("%s (seed %d)", w.violation.rule, seed)
		}
	}
	return ""
}
