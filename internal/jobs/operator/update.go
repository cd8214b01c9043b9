package operator

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

const (
	maxWrites        = 30 // attempts of one update, most of which lose against other writers
	maxUnknownWrites = 5  // attempts of one update whose outcome is unknown

	// updateBatch is the number of records that fit in one write, whatever their size.
	updateBatch = store.MaxControlPut / store.MaxControlValue
)

var errContended = fmt.Errorf("%w: other writers changed the control record during each of %d attempts; try again", store.ErrNotApplied, maxWrites)

// editFunc returns the write that changes a stored record, given the store's time. It returns the
// record itself if there is nothing to change. It must recognize the effect of its own earlier
// write, because it is called again after a write whose outcome is unknown.
type editFunc func(stored store.ControlRecord, now int64) (store.ControlRecord, error)

// update applies edit to at most updateBatch records with compare-and-set writes. It returns the
// number of records that are known to be up to date, and the store's time at the last call.
func update(ctx context.Context, s store.Store, keys []string, edit editFunc) (done int, now int64, err error) {
	pending := keys
	var unknownErrs []error // of the writes that may have taken effect

	// Each try reads the pending records again. A success returns, and a failure leaves the loop with err set.
	for try := 1; ; try++ {
		var writes []store.ControlRecord
		writes, now, err = prepareWrites(ctx, s, pending, edit)
		if err != nil {
			break
		}
		if len(writes) == 0 {
			return len(keys), now, nil
		}

		var ans store.PutControlAnswer
		ans, err = store.PutControl(ctx, s, store.PutControlRequest{Records: writes})
		if err == nil && len(ans.Written) != len(writes) {
			err = fmt.Errorf("the plugin returned %d results for %d control records; report this bug to the plugin's author",
				len(ans.Written), len(writes))
		}

		pending = nil
		for i, w := range writes {
			if err != nil || !ans.Written[i] {
				pending = append(pending, w.Key)
			}
		}
		if len(pending) == 0 {
			return len(keys), ans.Now, nil
		}

		if store.IsUnknown(err) {
			unknownErrs = append(unknownErrs, err)
		} else if err != nil {
			break
		} else {
			err = errContended
		}

		if try == maxWrites || len(unknownErrs) == maxUnknownWrites {
			break
		}
		backoff := rand.N(time.Duration(try) * 20 * time.Millisecond)
		if wait.For(ctx, backoff) != nil {
			break
		}
	}

	if len(unknownErrs) > 0 && !store.IsUnknown(err) {
		// Use %v for err, because its class does not apply to the earlier write.
		err = fmt.Errorf("%w; the next attempt failed: %v", unknownErrs[0], err)
	}
	return len(keys) - len(pending), now, err
}

// prepareWrites reads the records and returns the writes for those that edit changes.
func prepareWrites(ctx context.Context, s store.Store, keys []string, edit editFunc) (writes []store.ControlRecord, now int64, err error) {
	ans, err := store.GetControl(ctx, s, store.GetControlRequest{Keys: keys})
	if err != nil {
		return nil, 0, err
	}

	for _, key := range keys {
		stored := store.ControlRecord{Key: key}
		r := control.Find(ans.Records, func(r store.ControlRecord) bool { return r.Key == key })
		if r != nil {
			stored = *r
		}

		write, err := edit(stored, ans.Now)
		if err != nil {
			return nil, ans.Now, err
		}
		if write != stored {
			writes = append(writes, write)
		}
	}
	return writes, ans.Now, nil
}

// editRecord returns the write for the changes that change makes to v, or stored if it makes none.
func editRecord[R control.Record](stored store.ControlRecord, v control.Versioned[R], change func(*R) error) (store.ControlRecord, error) {
	before := v.Encode(stored.Key)
	if err := change(&v.Value); err != nil {
		return stored, err
	}
	if after := v.Encode(stored.Key); after != before {
		return after, nil
	}
	return stored, nil
}

// updateNamespace applies change to the namespace record and returns the store's time afterwards.
// change must be idempotent; see [editFunc].
func (o Operator) updateNamespace(ctx context.Context, change func(n *control.Namespace, now int64) error) (int64, error) {
	edit := func(stored store.ControlRecord, now int64) (store.ControlRecord, error) {
		v, err := control.Decode[control.Namespace](stored)
		if err != nil {
			return stored, err
		}
		return editRecord(stored, v, func(n *control.Namespace) error { return change(n, now) })
	}

	_, now, err := update(ctx, o.Store, []string{control.NamespaceKey}, edit)
	mayHaveChanged := err == nil || store.IsUnknown(err)
	if o.NamespaceChanged != nil && mayHaveChanged {
		o.NamespaceChanged()
	}
	return now, err
}

// updateJobs applies change to the records of distinct jobs, and returns how many are up to date.
func (o Operator) updateJobs(ctx context.Context, jobs []string, change func(job string, record *control.Job, now int64)) (done int, err error) {
	for batch := range slices.Chunk(jobs, updateBatch) {
		keys := jobKeys(batch)
		edit := func(stored store.ControlRecord, now int64) (store.ControlRecord, error) {
			job := batch[slices.Index(keys, stored.Key)]
			v, _ := control.Decode[control.Job](stored) // a damaged record is replaced; see Snapshot.Jobs
			return editRecord(stored, v, func(record *control.Job) error {
				change(job, record, now)
				return nil
			})
		}

		n, _, err := update(ctx, o.Store, keys, edit)
		done += n
		if err != nil {
			return done, err
		}
	}
	return done, nil
}

// ignoreUnsupported returns nil if err matches [store.ErrUnsupported], and otherwise err.
func ignoreUnsupported(err error) error {
	if errors.Is(err, store.ErrUnsupported) {
		return nil
	}
	return err
}

// isDamaged reports whether err is a [control.DamagedError].
func isDamaged(err error) bool {
	_, ok := errors.AsType[*control.DamagedError](err)
	return ok
}
