package mutants

import (
	"context"

	"github.com/anarchon-go/anarchon/internal/stores/recordcontract"
	"github.com/anarchon-go/anarchon/internal/stores/recordcontract/faulty"
)

// contractMutants break the contract of record.Store or record.Cells. The tests of package
// recordcontract have a faulty store for each rule.
var contractMutants = []mutantSpec{
	{
		name:        "short-keys",
		description: "The store truncates keys to 191 characters.",
		kinds:       lease,
		breaks:      "R-RECORD-1",
		check:       "contract/record",
		mutate:      recordStore("keys of 191 characters"),
	},
	{
		name:        "short-values",
		description: "The store truncates values to 64 KB.",
		kinds:       lease,
		breaks:      "R-RECORD-1",
		check:       "contract/record",
		mutate:      recordStore("values of 64 KB"),
	},
	{
		name: "cancelled-unlock",
		description: "The store takes a session lock and unlocks with the caller's context, " +
			"so a cancelled step keeps the lock.",
		kinds:  lease,
		breaks: "R-RECORD-1",
		check:  "contract/record",
		mutate: recordStore("unlocks with the caller's context"),
	},
	{
		name:        "unconditional-delete",
		description: "Set compares the revision first, but the server ignores If-Match on a delete.",
		kinds:       lease,
		breaks:      "R-RECORD-1",
		check:       "contract/record",
		mutate:      recordCells("ignores If-Match on a delete"),
	},
	{
		name:        "write-after-delete",
		description: "Set compares the revision first, but the server ignores If-Match on a missing key.",
		kinds:       lease,
		breaks:      "R-RECORD-1",
		check:       "contract/record",
		mutate:      recordCells("ignores If-Match on a missing key"),
	},
	{
		name:        "first-page-of-keys",
		description: "Keys reads only the first page, which the server ends after 1 MB of records.",
		kinds:       lease,
		breaks:      "R-RECORD-1",
		check:       "contract/record",
		mutate:      recordCells("Keys stops after 1 MB of records"),
	},
	{
		name:        "unprocessed-keys",
		description: "Get ignores the keys that the server left out of a batch read.",
		kinds:       lease,
		breaks:      "R-RECORD-1",
		check:       "contract/record",
		mutate:      recordCells("Get ignores unprocessed keys"),
	},
	{
		name:        "revision-read-back",
		description: "Set reads the revision after its write, so it can return that of another write.",
		kinds:       lease,
		breaks:      "R-RECORD-1",
		check:       "contract/record",
		mutate:      recordCells("reads the revision after the write"),
	},
}

// recordStore selects the store on which the contract test runs.
func recordStore(fault faulty.Fault) mutation {
	return func(r *rig) {
		r.Contract = func(ctx context.Context) error {
			s := faulty.NewStore(fault)
			if f := recordcontract.CheckStore(ctx, s, s.Open, "run.model."); f != nil {
				return f
			}
			return nil
		}
	}
}

// recordCells is like recordStore, for a compare-and-set store.
func recordCells(fault faulty.Fault) mutation {
	return func(r *rig) {
		r.Contract = func(ctx context.Context) error {
			if f := recordcontract.CheckCells(ctx, faulty.NewCells(fault).Methods(), "run.model."); f != nil {
				return f
			}
			return nil
		}
	}
}
