package record

import (
	"context"
	"fmt"

	"github.com/anarchon-go/anarchon/storekit"
)

// removeBatchSize is the number of records that one step deletes.
const removeBatchSize = 500

// Remove implements [storekit.Remover]. It deletes all records of the namespace and keeps the
// store's format record.
func (b *backend) Remove(ctx context.Context, cfg storekit.Config) error {
	if err := b.Configure(ctx, cfg); err != nil {
		return err
	}

	for _, kind := range []string{"job", "run", "claim", "control"} {
		if err := b.removePrefix(ctx, b.space.prefix(kind)); err != nil {
			return fmt.Errorf("removal is incomplete; records may remain under the key prefixes "+
				"job.%[1]s., run.%[1]s., claim.%[1]s. and control.%[1]s.: %[2]w", b.space, err)
		}
	}
	return nil
}

// removePrefix deletes all records whose keys begin with prefix, one batch at a time.
func (b *backend) removePrefix(ctx context.Context, prefix string) error {
	for {
		left, _, err := b.store.Read(ctx, []Range{prefixRange(prefix, removeBatchSize)})
		if err != nil || len(left) == 0 {
			return err
		}

		for i := range left {
			left[i].Data = nil // writing empty data deletes the record
		}
		lock := prefix + "remove"
		if err := b.put(ctx, lock, left...); err != nil {
			return err
		}
	}
}
