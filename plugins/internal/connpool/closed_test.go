package connpool

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/anarchon-go/anarchon/core/store"
)

// A pool with a Lender keeps one of the service's connections while it holds a run. After the service
// has closed its pool, a failed run is not recorded, and must no longer count as held.
func TestDroppedFailureReleasesKeptConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, func(c *Config[int]) { c.Lender = lenderOf(t, 4) })
		f.claim(store.VerdictWon)
		if err := f.finish(store.OutcomeFailed, nil); err != nil {
			t.Errorf("with an open pool: error = %v, want nil", err)
		}

		f.claim(store.VerdictWon)
		f.closed.Store(true)
		if err := f.finish(store.OutcomeFailed, nil); !errors.Is(err, ErrResultDropped) {
			t.Errorf("with a closed pool: error = %v, want %v", err, ErrResultDropped)
		}
		f.wantOpen("after the failure was dropped", 0)
	})
}

func TestSuccessIsDroppedOnlyIfItCanNeverBeSent(t *testing.T) {
	for name, tc := range map[string]struct {
		size             int // a pool of 1 leaves no kept connection
		closed, hasExtra bool
		sendErr, want    error
	}{
		"no connection":    {size: 1, closed: true, sendErr: store.ErrNotApplied, want: ErrResultDropped},
		"open pool":        {size: 1, sendErr: store.ErrNotApplied, want: store.ErrNotApplied},
		"kept connection":  {size: 4, closed: true, sendErr: store.ErrNotApplied, want: store.ErrNotApplied},
		"extra connection": {size: 1, closed: true, hasExtra: true, sendErr: store.ErrNotApplied, want: store.ErrNotApplied},
		"unknown outcome":  {size: 1, closed: true, sendErr: store.ErrUnknown, want: store.ErrUnknown},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t, func(c *Config[int]) {
				c.Lender = lenderOf(t, tc.size)
				if tc.hasExtra {
					c.Lender.OpenExtra = c.Open
				}
			})
			f.claim(store.VerdictWon)
			f.closed.Store(tc.closed)

			if err := f.finish(store.OutcomeSuccess, tc.sendErr); !errors.Is(err, tc.want) {
				t.Errorf("%s: error = %v, want %v", name, err, tc.want)
			}
		})
	}
}
