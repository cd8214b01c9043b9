package recipes

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	operatorcall "github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

const (
	customers       = 10
	paidBeforeFault = 6
)

// service runs a recipe's job on two instances. Its handler pays each customer, with the idempotency
// key that the manual recommends.
type service struct {
	t     *testing.T
	store *coretest.Store
	job   core.Job
	slot  time.Time // the slot whose work is counted
	stop  func()    // shuts the instances down

	mu       sync.Mutex
	payments map[string]bool         // the keys of the payments for slot
	repeats  int                     // payments that were sent again, other than after the fault
	faulted  bool                    // fault has been called
	fault    func(kill func()) error // ends the first run of slot after paidBeforeFault payments
}

// killKey is the context key of a function that makes the handler's instance crash.
type killKey struct{}

func newService(t *testing.T, recipe func(core.Handler) core.Job) *service {
	s := &service{t: t, store: coretest.NewStore(store.KindLease), payments: map[string]bool{}}
	s.job = recipe(s.payAll)
	s.slot = s.job.Schedule.Next(testSlot.Add(-time.Millisecond))
	return s
}

// sleepUntil sleeps until the given offset from the slot.
func (s *service) sleepUntil(offset time.Duration) {
	time.Sleep(time.Until(s.slot.Add(offset)))
}

// deploy starts the instances.
func (s *service) deploy() {
	ctx, cancel := context.WithCancel(s.t.Context())
	var instances sync.WaitGroup
	s.stop = func() {
		cancel()
		instances.Wait()
	}
	s.t.Cleanup(s.stop)

	for range 2 {
		alive, kill := context.WithCancel(context.Background())
		s.t.Cleanup(kill)
		untilCrash := guardCalls(s.store, func(context.Context, any) error { return alive.Err() })
		scheduler, err := core.New(untilCrash, core.Options{Logger: slog.New(slog.DiscardHandler)})
		must(s.t, err)

		job := s.job
		handler := job.Handler
		job.Handler = func(ctx context.Context, run core.Run) error {
			return handler(context.WithValue(ctx, killKey{}, func() { kill() }), run)
		}
		must(s.t, scheduler.Add(job))

		instances.Go(func() {
			if err := scheduler.Run(ctx); err != nil && alive.Err() == nil {
				s.t.Error(err)
			}
		})
	}
}

// rerun does what "anarchon trigger -slot" does.
func (s *service) rerun() {
	op := operatorcall.Operator{Store: s.store, Who: operator.Who, Why: operator.Why}
	request := operatorcall.TriggerRequest{Job: s.job.Name, Rerun: s.slot.UnixMilli()}
	_, err := operatorcall.Trigger(s.t.Context(), op, request, overview.TriggerSchedule)
	must(s.t, err)
}

// runNextSlot runs the stopped service during the next slot of its job, if there is one.
func (s *service) runNextSlot() {
	next := s.job.Schedule.Next(time.Now())
	if next.IsZero() {
		return
	}

	time.Sleep(time.Until(next) - 30*time.Second)
	s.deploy()
	time.Sleep(2 * time.Minute)
	s.stop()
}

// payAll pays one customer per second. A run that is scheduled between the slot and the next one
// pays for the slot.
func (s *service) payAll(ctx context.Context, run core.Run) error {
	isCounted := s.job.Schedule.Prev(run.ScheduledAt).Equal(s.slot)
	for customer := range customers {
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return context.Cause(ctx)
		}

		if isCounted {
			if err := s.pay(ctx, run, customer); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *service) pay(ctx context.Context, run core.Run, customer int) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	if fault := s.fault; fault != nil && customer == paidBeforeFault {
		s.fault = nil
		s.faulted = true
		return fault(ctx.Value(killKey{}).(func()))
	}

	key := fmt.Sprintf("%s/%d/%d", run.Job, run.Slot, customer)
	if s.payments[key] && !s.faulted {
		s.repeats++
	}
	s.payments[key] = true
	return nil
}
