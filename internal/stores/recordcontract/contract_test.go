package recordcontract_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/anarchon-go/anarchon/internal/stores/recordcontract"
	"github.com/anarchon-go/anarchon/internal/stores/recordcontract/faulty"
)

const prefix = "run.scratch_1.contract."

// faultCase is a store's fault and the failure that it must cause.
type faultCase struct {
	fault  faulty.Fault
	method string // that the failure must name; empty if the store must pass
	text   string // part of the failure's text
}

// runCases runs check for each case. check also returns the number of records that remain.
func runCases(t *testing.T, cases []faultCase, check func(*testing.T, faulty.Fault) (*recordcontract.Failure, int)) {
	for _, tc := range cases {
		t.Run(string(tc.fault), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, left := check(t, tc.fault)
				switch {
				case f == nil:
					if tc.method != "" {
						t.Fatalf("the store passed; want a failure of %s", tc.method)
					}
				case f.Method != tc.method || !strings.Contains(f.Error(), tc.text):
					t.Fatalf("want a failure of %q that contains %q; got:\n%v", tc.method, tc.text, f)
				case strings.HasPrefix(string(tc.fault), "unlocks") && f.Err != "":
					t.Fatalf("Err = %q, which the suite may attribute to a slow machine; want none", f.Err)
				default:
					t.Log(f)
				}

				canDelete := tc.fault != "ignores deletes" && tc.fault != "compares AnyRev" && tc.fault != "cannot delete a missing record"
				if canDelete && left > 0 {
					t.Errorf("%d records remain after the test", left)
				}
			})
		})
	}
}

func TestCheckStore(t *testing.T) {
	const step, read, either = "Store.Step", "Store.Read", "Store.Step or Store.Read"
	runCases(t, []faultCase{
		{fault: faulty.None},
		{fault: "requests retries"},
		{fault: "an abandoned lock expires"},
		{"Read panics", read, "a panic: index out of range"},
		{"skips decide", step, "without calling decide"},
		{"never overwrites", either, `want:  "…a" = {"n":2}`},
		{"ignores deletes", either, "empty Data deletes"},
		{"cannot delete a missing record", step, "no such record"},
		{"hides the error of decide", step, "want:  the error of decide"},
		{"writes despite an error", either, "a record and an error"},
		{"includes To", read, "From <= key < To"},
		{"excludes From", read, `missing: ["…a"]`},
		{"collation", read, "a_b"},
		{"ignores Limit", read, "Limit: 1, Last: false"},
		{"ignores Last", read, "Last: true"},
		{"reads only the first range", read, "missing"},
		{"keys of 191 characters", either, "a key of 191 characters"},
		{"values of 64 KB", either, "65535 bytes"},
		{"three-byte UTF-8", either, "UTF-8"},
		{"one page", either, "1000 keys"},
		{"clock in seconds", read, "Unix milliseconds, such as"},
		{"cached clock", read, "a time of at least"},
		{"Step uses the local clock", step, "the store's clock before and after"},
		{"locks only existing records", step, "from 0 to 5"},
		{"locks only one key", step, "concurrent steps"},
		{"Read waits for locks", read, "while the step holds its lock"},
		{"time of the transaction's start", step, "still held the lock"},
		{"Read takes the time first", read, "clock after the records"},
		{"no transaction", either, "all of its records or none"},
		{"no transaction, backwards", either, "breaks the contract: a step writes all of its records or none"},
		{"no transaction, fast", either, "breaks the contract: a step writes all of its records or none"},
		{"writes between reads", either, "could not test that a step writes all of its records or none"},
		{"unlocks with the caller's context", step, `the lock ["…a"] was still held`},
		{"unlocks with the caller's context, and limits lock waits", step, "returned the error: lock wait timeout"},
		{"unlocks with the caller's context, and requests a retry", step, `the lock ["…a"] was still held`},
		{"unlocks with a derived context", step, "cancelled in decide"},
		{"a failed Read finds nothing", read, "not fewer records"},
		{"a failed read in Step finds nothing", step, "not fewer records"},
		{"commits a part when cancelled", step, "1 records were written"},
		{"commits every 100 records", step, "of Done or Err"},
		{"commits every 100 records, with its own context", step, "200 records were written"},
		{"every error is not applied", step, "20 records were written"},
	}, func(t *testing.T, fault faulty.Fault) (*recordcontract.Failure, int) {
		s := faulty.NewStore(fault)
		return recordcontract.CheckStore(t.Context(), s, s.Open, prefix), s.Len()
	})
}

// closableStore is a client whose calls fail once it is closed.
type closableStore struct {
	recordcontract.Store
	closed atomic.Bool
}

func (s *closableStore) Step(ctx context.Context, lock []string, read []recordcontract.Range, decide recordcontract.Decide) error {
	if s.closed.Load() {
		return errors.New("the client is closed")
	}
	return s.Store.Step(ctx, lock, read, decide)
}

func TestCheckStoreWithOneClientPerProcess(t *testing.T) {
	runCases(t, []faultCase{
		{fault: "the second open fails"},
		{fault: "the second open blocks"},
		{fault: "the second open panics"},
		{fault: "the second open returns the first client"},
		{fault: "the second open closes the first client"},
		{fault: "the second open fails and breaks the first client"},
		{fault: "the second client is unusable"},
	}, func(t *testing.T, fault faulty.Fault) (*recordcontract.Failure, int) {
		s := faulty.NewStore(faulty.None)
		first := &closableStore{Store: s}
		second := &closableStore{Store: s}
		open := func(context.Context) (recordcontract.Store, error) {
			switch fault {
			case "the second open fails":
				return nil, errors.New("already open")
			case "the second open blocks":
				<-t.Context().Done()
			case "the second open panics":
				panic("driver registered twice")
			case "the second open returns the first client":
				return first, nil
			case "the second open closes the first client":
				first.closed.Store(true)
			case "the second open fails and breaks the first client":
				first.Store = nil
				return nil, errors.New("already open")
			case "the second client is unusable":
				second.closed.Store(true)
			}
			return second, nil
		}

		return recordcontract.CheckStore(t.Context(), first, open, prefix), s.Len()
	})
}

func TestCheckCells(t *testing.T) {
	const (
		set       = "Cells.Set"
		get       = "Cells.Get"
		keys      = "Cells.Keys"
		either    = "Cells.Set or Cells.Get"
		unchanged = "Confirmer.Unchanged"
	)

	runCases(t, []faultCase{
		{fault: faulty.None},
		{fault: "keeps deleted revisions"},
		{fault: "declares its size limit"},
		{fault: "conflicts briefly after a write"},
		{fault: "compares ETags"},
		{"Get fails for a missing key", get, "not found"},
		{"a failed Get finds nothing", get, "not fewer records"},
		{"a failed Keys finds nothing", keys, "not fewer records"},
		{"returns another revision", either, "which Set returned"},
		{"compares AnyRev", set, "AnyRev"},
		{"rev 0 overwrites", set, "want:  ErrChanged"},
		{"creates with any revision", set, "after Get returned no record"},
		{"returns the driver's conflict error", set, "duplicate key"},
		{"writes despite ErrChanged", set, "an unchanged record"},
		{"deletes unconditionally", set, "with empty Data"},
		{"ignores deletes", either, "with empty Data"},
		{"revisions restart after a delete", set, "2 writes and 1 deletes"},
		{"Keys lists deleted records", keys, "Keys returns exactly the keys that begin with the prefix and have a record\n" +
			"input: prefix \"…\", after all other keys were deleted"},
		{"prefix is a regular expression", keys, `"…a/b"`},
		{"prefix is a LIKE pattern", keys, `prefix "…a_b."`},
		{"empty prefix matches nothing", keys, `prefix ""`},
		{"keys of 191 characters", either, "a key of 250 characters"},
		{"values of 64 KB", either, "65535 bytes"},
		{"three-byte UTF-8", either, "UTF-8"},
		{"hides its size limit", set, "999999 bytes"},
		{"overstates its size limit", set, "4097 bytes"},
		{"Get returns one batch", get, "101 keys"},
		{"Keys returns one page", keys, "100 keys"},
		{"Get ignores unprocessed keys", get, "a page or a part of a batch"},
		{"Keys stops after 1 MB of records", keys, "a page or a part of a batch"},
		{"clock in seconds", "Cells.Now", "Unix milliseconds, such as"},
		{"cached clock", "Cells.Now", "a time of at least"},
		{"time of the first write", either, "after write 2"},
		{"time of the read", get, "as in the previous Get"},
		{"compares and then writes", set, "6 calls succeeded"},
		{"reads the revision after the write", set, "the revision of its own write"},
		{"ignores If-Match on a delete", set, "ignores If-Match on a delete"},
		{"ignores If-Match on a missing key", set, "ignores If-Match on a missing key"},
		{"every error is not applied", set, "because the record was written"},
		{"Unchanged always fails", unchanged, "got:   ErrChanged"},
		{"Unchanged never fails", unchanged, "want:  ErrChanged"},
		{"Unchanged ignores pending writes", unchanged, "replaced that revision"},
	}, func(t *testing.T, fault faulty.Fault) (*recordcontract.Failure, int) {
		c := faulty.NewCells(fault)
		return recordcontract.CheckCells(t.Context(), c.Methods(), prefix), c.Len()
	})
}
