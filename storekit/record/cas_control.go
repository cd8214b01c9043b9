package record

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// putControlCells reads all records together, writes them concurrently, and sets written for each
// acknowledged write.
func (b *backend) putControlCells(ctx context.Context, c *casStore, records []store.ControlRecord, written []bool) (now int64, _ error) {
	keys := b.controlKeys(records)
	s, err := c.readSnapshot(ctx, keys)
	if err != nil {
		return 0, notApplied(err)
	}

	errs := make([]error, len(records))
	_ = runParallel(len(records), maxParallelJobs, func(i int) error {
		written[i], errs[i] = b.putControlCell(ctx, c, keys[i], s.cells[keys[i]], records[i])
		return nil
	})

	// The errors are not joined, because one unknown outcome makes the whole call unknown.
	if i := slices.IndexFunc(errs, store.IsUnknown); i >= 0 {
		return 0, errs[i]
	}
	return s.now, cmp.Or(errs...)
}

// putControlCell writes r under key if the stored record, last read as was, has the version of r.
//
// A conflict alone does not show that the version differs, because the other write may still be in
// progress and fail. The record is therefore read again.
func (b *backend) putControlCell(ctx context.Context, c *casStore, key string, was Cell, r store.ControlRecord) (written bool, _ error) {
	for delay := time.Duration(0); ; delay = wait.NextBackoff(max(delay, time.Millisecond), 20*time.Millisecond) {
		stored, err := b.loadControl(key, was.Data)
		if err != nil {
			return false, err
		}

		data := stored.successor(r)
		if data == nil {
			return false, nil
		}
		if limit := c.sizeLimit(); len(data) > limit {
			return false, notApplied(fmt.Errorf("the control record %q needs %d bytes, but the store's limit is %d; "+
				"raise the limit (max_payload on NATS)", r.Key, len(data), limit))
		}

		if err := cmp.Or(ctx.Err(), wait.For(ctx, delay)); err != nil {
			return false, notApplied(err)
		}
		_, err = c.Set(ctx, Record{Key: key, Data: data}, was.Rev)
		if !errors.Is(err, ErrChanged) {
			return err == nil, err
		}

		was, err = c.getCell(ctx, key)
		if err != nil {
			return false, notApplied(err)
		}
	}
}
