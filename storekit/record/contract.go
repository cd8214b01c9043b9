package record

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"runtime"

	"github.com/anarchon-go/anarchon/core/store"
	contract "github.com/anarchon-go/anarchon/internal/stores/recordcontract"
)

// contractCommand serves the conformance suite's direct test of a [Store] or of [Cells]. Package
// recordcontract defines the commands and their output.
func contractCommand(ctx context.Context, p Plugin, command string, options io.Reader, out io.Writer) error {
	if command == contract.Probe {
		_, err := fmt.Fprintln(out, contract.Greeting)
		return err
	}
	if command != contract.Run {
		return fmt.Errorf("unknown contract command %q; use %s or %s", command, contract.Probe, contract.Run)
	}

	// With one thread, Go would not interrupt a step of an embedded store for a concurrent read. With
	// several threads the operating system does, even on one CPU.
	runtime.GOMAXPROCS(max(runtime.GOMAXPROCS(0), 4))

	raw, err := io.ReadAll(options)
	if err != nil {
		return err
	}
	b, err := openDirectly(ctx, p, bytes.NewReader(raw))
	if err != nil {
		return err
	}

	// No escaped job name contains "=t", so these keys cannot belong to a job.
	prefix := b.space.prefix("run") + "contract=test." + store.NewClaimID().String()[:8] + "."
	var report contract.Report
	if c, ok := b.store.(*casStore); ok {
		report.Failure = contract.CheckCells(ctx, contractCells(c.Cells), prefix)
	} else {
		// The second client stays open until the process exits, because it may share its state with the
		// first. A backend whose second Open ends the process cannot pass.
		open := func(ctx context.Context) (contract.Store, error) {
			second, err := openDirectly(ctx, p, bytes.NewReader(raw))
			if err != nil {
				return nil, err
			}
			return contractStore{second.store}, nil
		}
		report.Failure = contract.CheckStore(ctx, contractStore{b.store}, open, prefix)
	}

	if report.Failure == nil { // after a failure, a call may still hang and block Close
		defer contract.Attempt(ctx, b.Close) // the second Open may still block, or may have broken b
	}
	return json.NewEncoder(out).Encode(report)
}

// contractStore adapts a Store to the types of package recordcontract.
type contractStore struct{ store Store }

func (s contractStore) Read(ctx context.Context, read []contract.Range) ([]contract.Record, int64, error) {
	found, now, err := s.store.Read(ctx, mapSlice(read, fromContractRange))
	return mapSlice(found, toContractRecord), now, err
}

func (s contractStore) Step(ctx context.Context, lock []string, read []contract.Range, decide contract.Decide) error {
	err := s.store.Step(ctx, lock, mapSlice(read, fromContractRange), func(found []Record, now int64) ([]Record, error) {
		write, err := decide(mapSlice(found, toContractRecord), now)
		return mapSlice(write, func(r contract.Record) Record { return Record(r) }), err
	})
	if errors.Is(err, ErrAgain) || errors.Is(err, ErrHeld) {
		return fmt.Errorf("%w: %w", contract.ErrRetry, err)
	}
	return err
}

// contractCells adapts Cells to the types of package recordcontract.
func contractCells(c Cells) contract.Cells {
	methods := contract.Cells{
		Now: c.Now, Keys: c.Keys,
		Get: func(ctx context.Context, keys []string) ([]contract.Cell, error) {
			found, err := c.Get(ctx, keys)
			return mapSlice(found, func(c Cell) contract.Cell {
				return contract.Cell{Record: toContractRecord(c.Record), Rev: c.Rev, Time: c.Time}
			}), err
		},
		Set: func(ctx context.Context, r contract.Record, rev uint64) (uint64, error) {
			rev, err := c.Set(ctx, Record(r), rev)
			return rev, toContractError(err)
		},
	}

	if c, ok := c.(Confirmer); ok {
		methods.Unchanged = func(ctx context.Context, key string, rev uint64) error {
			return toContractError(c.Unchanged(ctx, key, rev))
		}
	}
	if c, ok := c.(SizeLimiter); ok {
		methods.MaxRecordSize = c.MaxRecordSize
	}
	return methods
}

func toContractError(err error) error {
	if errors.Is(err, ErrChanged) {
		return contract.ErrChanged
	}
	return err
}

func toContractRecord(r Record) contract.Record { return contract.Record(r) }

func fromContractRange(r contract.Range) Range { return Range(r) }

func mapSlice[From, To any](all []From, convert func(From) To) (to []To) {
	for _, v := range all {
		to = append(to, convert(v))
	}
	return to
}
