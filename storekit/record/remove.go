package record

import (
	"context"
	"fmt"

	"github.com/anarchon-go/anarchon/storekit"
)

// removeAtOnce is how many records one step removes.
const removeAtOnce = 500

// Remove removes all records of the namespace; the store's format stays. It is for
// [storekit.Remover].
func (b *backend) Remove(ctx context.Context, cfg storekit.Config) error {
	if err := b.Configure(ctx, cfg); err != nil {
		return err
	}
	for _, kind := range []string{"job", "run", "claim"} {
		prefix := b.space.under(kind)
		for {
			left, _, err := b.store.Read(ctx, []Range{under(prefix, removeAtOnce)})
			if err == nil && len(left) > 0 {
				for i := range left {
					left[i].Data = nil
				}
				err = b.put(ctx, prefix+"remove", left...)
			}
			if err != nil {
				return fmt.Errorf("records are left whose keys begin with job.%[1]s., run.%[1]s. and claim.%[1]s.: %[2]w", b.space, err)
			}
			if len(left) == 0 {
				break
			}
		}
	}
	return nil
}
