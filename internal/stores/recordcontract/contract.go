// Package recordcontract tests an implementation of record.Store or record.Cells directly, without
// the protocol on top, so that a failure can name the method that is wrong.
//
// The test runs inside the plugin's binary, where the conformance suite starts it. Package record
// therefore imports this package, and the types below mirror those of package record, where they
// are documented.
//
// Some sentences of the contract need faults that only the suite can inject: durability, the locks
// of a stalled process, and requests that a driver resends. The checks server/*, freeze/* and
// link/* cover those.
package recordcontract

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// Record mirrors record.Record.
type Record struct {
	Key  string
	Data []byte
}

// Range mirrors record.Range.
type Range struct {
	From, To string
	Limit    int
	Last     bool
}

// Decide mirrors record.Decide.
type Decide = func(found []Record, now int64) ([]Record, error)

// Store mirrors record.Store. Step reports record.ErrAgain and record.ErrHeld as [ErrRetry].
type Store interface {
	Step(ctx context.Context, lock []string, read []Range, decide Decide) error
	Read(ctx context.Context, read []Range) ([]Record, int64, error)
}

// Cell mirrors record.Cell.
type Cell struct {
	Record
	Rev  uint64
	Time int64
}

// Cells holds the methods of a record.Cells, which report record.ErrChanged as [ErrChanged].
type Cells struct {
	Get  func(ctx context.Context, keys []string) ([]Cell, error)
	Now  func(ctx context.Context) (int64, error)
	Set  func(ctx context.Context, r Record, rev uint64) (uint64, error)
	Keys func(ctx context.Context, prefix string) ([]string, error)

	Unchanged     func(ctx context.Context, key string, rev uint64) error // nil without a record.Confirmer
	MaxRecordSize func() int                                              // nil without a record.SizeLimiter
}

// AnyRev mirrors record.AnyRev.
const AnyRev = ^uint64(0)

var (
	// ErrRetry means that a step wrote nothing and may be repeated.
	ErrRetry = errors.New("record.ErrAgain or record.ErrHeld")
	// ErrChanged mirrors record.ErrChanged.
	ErrChanged = errors.New("record.ErrChanged")
)

// Failure describes a call whose result breaks the contract.
type Failure struct {
	Rule   string `json:"rule"`   // the part of the contract that was tested
	Method string `json:"method"` // for example "Store.Read"
	Input  string `json:"input"`
	Want   string `json:"want"`
	Got    string `json:"got"`
	// Err is the text of the error that the method returned unexpectedly, or of a timeout. It is
	// empty if the result was wrong, which no slow machine can explain.
	Err    string `json:"err,omitempty"`
	Prefix string `json:"prefix"` // the key prefix that Input, Want and Got abbreviate as "…"
	// Stack holds the frames of a call that hung, from the backend's method down to the innermost call.
	Stack []string `json:"stack,omitempty"`
}

// noOverlap is the Err of a test that could not make its calls overlap.
const noOverlap = "timed out waiting for concurrent calls to overlap"

// Inconclusive reports whether the test could not create the situation that its rule is about,
// which is no evidence against the store.
func (f *Failure) Inconclusive() bool { return f.Err == noOverlap }

// Error formats the failure. The first line names the method and the rule.
func (f *Failure) Error() string {
	if f.Inconclusive() {
		return fmt.Sprintf("could not test that %s: want %s, but %s", f.Rule, f.Want, f.Got)
	}

	finding := "breaks the contract"
	if len(f.Stack) > 0 {
		finding = "hangs in the test of this rule"
	}

	text := fmt.Sprintf("%s %s: %s\ninput: %s\nwant:  %s\ngot:   %s\n(at the start of a key, … stands for %s)",
		f.Method, finding, f.Rule, f.Input, f.Want, f.Got, f.Prefix)
	if len(f.Stack) > 0 {
		text += "\nstack of the call, innermost last:\n  " + strings.Join(f.Stack, "\n  ")
	}
	return text
}

// The suite runs a plugin with the arguments "tamper", Command and one of Probe and Run.
const (
	Command = "contract"
	Probe   = "probe" // print Greeting
	Run     = "run"   // read the plugin's options from standard input, and print a Report as one line of JSON

	Greeting = "record contract test 1"
)

// Report is the output of the command [Run].
type Report struct {
	Failure *Failure `json:"failure"` // the first failure, or nil if the store passed
}
