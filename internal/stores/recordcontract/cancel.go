package recordcontract

import (
	"context"
	"fmt"
)

// cancelAtEachPoll checks that a cancelled read either fails or returns all of want. It cancels the
// context when read first polls it by calling Done or Err, then at the second poll, and so on until a
// call ends uncancelled. That reaches steps that are too short to hit with a timer.
func (t *tester) cancelAtEachPoll(c call, want []string, read func(context.Context) (keys []string, err error)) {
	const maxPolls = 24
	cancelled := true
	for polls := int64(1); cancelled && polls <= maxPolls; polls++ {
		c := call{method: c.method, input: fmt.Sprintf("%s, and the context is cancelled at call %d of Done or Err", c.input, polls)}

		// Replace a connection that the last cancellation closed, so that connecting is not counted.
		_ = t.invoke(c, func(ctx context.Context) error {
			_, err := read(ctx)
			return err
		})

		var got []string
		err := t.invoke(c, func(ctx context.Context) (err error) {
			counting := newCountingContext(ctx)
			defer counting.cancel()
			counting.cancelAt.Store(polls)
			got, err = read(counting)
			cancelled = counting.uses.Load() >= polls
			return err
		})
		if err == nil {
			t.wantKeys(c, want, got)
		}
	}
}

// keysAndClock returns the keys of found, and an unexpected key if the clock was not read.
func keysAndClock(found []Record, now int64) []string {
	if now == 0 {
		return append(keysOf(found), "(the time is 0)")
	}
	return keysOf(found)
}
