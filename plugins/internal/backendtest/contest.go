package backendtest

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// ContestedJob is the job that the callers of a [Contest] claim. Its first slot is [Noon].
const ContestedJob = "contested"

const (
	contestPace    = 5 * time.Millisecond // callers claim a new slot at multiples of this, so that they collide
	contestTimeout = 2 * time.Minute      // for a store to recover from a fault
)

// Winner describes the grant of one slot of a [Contest].
type Winner struct {
	Instance string
	Token    store.Token
}

// Contest checks that each slot has exactly one winner while a test injects faults into a
// claim-only store. Every caller claims every slot, in order.
type Contest struct {
	t         *testing.T
	callers   sync.WaitGroup
	abandoned sync.Map // the slots at which a caller stopped without a verdict

	mu       sync.Mutex
	next     int64            // the first slot that no caller has begun to claim
	isEnding bool             // callers stop at next
	winners  map[int64]Winner // by slot
	retries  int
	lastWin  time.Time
	gap      time.Duration // the longest time without a grant since AwaitWins returned
}

// StartContest starts a caller for each element of backends.
func StartContest[S store.Store](t *testing.T, backends []S) *Contest {
	c := &Contest{t: t, next: Noon, winners: map[int64]Winner{}, lastWin: time.Now()}
	for i, b := range backends {
		c.callers.Go(func() {
			for slot := int64(Noon); c.beginSlot(slot); slot++ {
				q := ClaimOf(ContestedJob, slot)
				q.Instance = fmt.Sprint("caller ", i)
				if !c.claim(b, q) {
					c.abandoned.Store(slot, true)
					return
				}
			}
		})
	}

	t.Cleanup(c.callers.Wait)
	return c
}

// beginSlot waits until the slot is due, and returns false if the contest ends before the slot.
func (c *Contest) beginSlot(slot int64) bool {
	c.mu.Lock()
	if !c.isEnding {
		c.next = max(c.next, slot+1)
	}
	isIncluded := slot < c.next
	_, isWon := c.winners[slot]
	c.mu.Unlock()

	if !isWon { // a caller that is behind catches up
		nextTick := time.Now().Truncate(contestPace).Add(contestPace)
		time.Sleep(time.Until(nextTick))
	}
	return isIncluded
}

// claim retries until it gets a verdict, and reports whether it did. It uses a new claim id after
// ErrNotApplied, and keeps the id once an outcome was unknown. A claim that is wrongly reported as
// not applied therefore leaves its slot without a winner.
func (c *Contest) claim(b store.Store, q store.ClaimRequest) bool {
	maybeApplied := false
	for deadline := time.Now().Add(contestTimeout); c.t.Context().Err() == nil; time.Sleep(20 * time.Millisecond) {
		a, err := b.Claim(c.t.Context(), q)
		c.record(q, a, err)

		switch {
		case err == nil:
			return true
		case transient.Final(err):
			c.t.Errorf("slot %d: %v", q.Slot, err)
			return false
		case time.Now().After(deadline):
			inconclusive.Errorf(c.t, "slot %d got no verdict in time: %v", q.Slot, err)
			return false
		case !errors.Is(err, store.ErrNotApplied):
			maybeApplied = true
		case !maybeApplied:
			q.ID = store.NewClaimID()
		}
	}
	return false
}

// record reports a double grant immediately, because a timeout can stop the test before End.
func (c *Contest) record(q store.ClaimRequest, a store.ClaimAnswer, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err != nil:
		c.retries++
	case a.Verdict == store.VerdictWon:
		if first, ok := c.winners[q.Slot]; ok {
			c.t.Errorf("slot %d was won by %s and %s; want one winner", q.Slot, first.Instance, q.Instance)
		}
		c.winners[q.Slot] = Winner{Instance: q.Instance, Token: a.Token}
		c.gap = max(c.gap, time.Since(c.lastWin))
		c.lastWin = time.Now()
	case a.Verdict != store.VerdictFinished:
		c.t.Errorf("slot %d: %+v; want won or finished", q.Slot, a)
	}
}

// Won returns the number of slots that have a winner.
func (c *Contest) Won() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.winners)
}

// Retries returns the number of claims that returned an error.
func (c *Contest) Retries() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.retries
}

// AwaitWins waits until n more slots are won. It returns the longest time without a grant since
// its previous call.
func (c *Contest) AwaitWins(n int, when string) (gap time.Duration) {
	c.t.Helper()
	want := c.Won() + n
	await.Within(c.t, fmt.Sprintf("%s: %d more slots are won", when, n), contestTimeout, func() bool { return c.Won() >= want })

	c.mu.Lock()
	defer c.mu.Unlock()
	gap = c.gap
	c.gap = 0
	c.t.Logf("%s: at most %v without a grant; %d retries so far", when, gap.Round(time.Millisecond), c.retries)
	return gap
}

// End waits until every caller has a verdict for every slot, and checks that each slot has a
// winner. It returns the winners by slot, for a comparison with the stored records.
func (c *Contest) End() map[int64]Winner {
	c.t.Helper()
	c.mu.Lock()
	c.isEnding = true
	c.mu.Unlock()
	c.callers.Wait()

	for slot := int64(Noon); slot < c.next; slot++ {
		_, isAbandoned := c.abandoned.Load(slot)
		if _, isWon := c.winners[slot]; !isWon && !isAbandoned {
			c.t.Errorf("slot %d has no winner", slot)
		}
	}
	return c.winners
}
