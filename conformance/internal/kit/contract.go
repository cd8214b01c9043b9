package kit

import (
	"context"
	"errors"
	"runtime"
)

// ContractTester is a [Subject] that can test its implementation of record.Store or record.Cells
// directly.
type ContractTester interface {
	// TestContract runs the test in an unused namespace. It returns nil if the implementation
	// passed, and [ErrNoContract] if the subject has nothing to test.
	TestContract(ctx context.Context, namespace string) error
}

// ErrNoContract reports that a subject cannot run the contract test of package record.
var ErrNoContract = errors.New("not applicable: the plugin is not built on package storekit/record, " +
	"or uses a version without the contract test")

// TestContract runs the subject's contract test and returns its error. If the subject has no such
// test, TestContract ends the check as skipped.
func (r *Run) TestContract() error {
	err := ErrNoContract
	if tester, ok := r.suite.Subject.(ContractTester); ok {
		err = tester.TestContract(r.ctx, r.Namespace("contract"))
	}

	if errors.Is(err, ErrNoContract) {
		r.end(Skip, noFinding, ErrNoContract.Error())
		runtime.Goexit()
	}
	return err
}
