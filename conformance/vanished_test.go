package conformance

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// idleLockStore is a store that a stranded connection locks entirely, until the connection is closed
// or has been idle for the timeout.
type idleLockStore struct {
	store.Store
	timeout time.Duration

	mu          sync.Mutex
	lockedUntil time.Time
}

func (s *idleLockStore) Stranded(stranded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.lockedUntil = time.Time{}
	if stranded {
		s.lockedUntil = time.Now().Add(s.timeout)
	}
}

func (s *idleLockStore) failIfLocked(any) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	if time.Now().Before(s.lockedUntil) {
		return fmt.Errorf("%w: the store is locked", store.ErrNotApplied)
	}
	return nil
}

func TestVanishedHostMayBlockItsJobForOneLease(t *testing.T) {
	kitTest(t)
	t.Parallel()
	c, _ := checks.Get("link/vanished")

	for timeout, want := range map[time.Duration]kit.Outcome{30 * time.Second: kit.Pass, 31 * time.Second: kit.Fail} {
		res := runCheck(t, 1, c, func() kit.Subject {
			s := &idleLockStore{Store: model.New(model.Options{}), timeout: timeout}
			return intercepted(&inprocess.Memory{Process: func(string) store.Store { return s }}, s.failIfLocked)
		})
		if res.Outcome != want {
			t.Errorf("idle timeout of %v: want %v, got\n%s", timeout, want, res.Text())
		}

		if want == kit.Fail {
			terminal, _ := render(t, res)
			wantOutput(t, terminal, "R-ERROR-6", "idle_in_transaction_session_timeout")
		}
	}
}
