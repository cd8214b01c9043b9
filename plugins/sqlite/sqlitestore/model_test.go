package sqlitestore

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/modelwalk"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// TestAgainstModel compares the backend with the model on random requests.
func TestAgainstModel(t *testing.T) {
	suite := modelwalk.Suite{Seeds: 24, Steps: 300, New: newWalk}
	modelwalk.Compare(t, suite, modelwalk.LeaseAnswers(modelwalk.ControlAnswers()...))
}

// TestPruneAgainstModel is TestAgainstModel with prunes among the requests.
func TestPruneAgainstModel(t *testing.T) {
	modelwalk.ComparePrune(t, modelwalk.Suite{Seeds: 12, Steps: 300, New: newWalk})
}

// TestWalkFindsFaults checks that the walk of TestAgainstModel can fail.
func TestWalkFindsFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("skipping in -short mode: sends random requests until each injected fault is detected")
	}
	modelwalk.DetectFaults(t, modelwalk.Suite{Seeds: 60, Steps: 300, New: newWalk}, store.KindLease, nil)
}

// newWalk returns a walk on two namespaces of one file.
func newWalk(t testing.TB, p modelwalk.Params) *modelwalk.Walk {
	set := fastSettings(t)
	clock := newClock(t, set.path, noon)

	openNamespace := func(name string) *sqliteBackend {
		set.namespace = name
		return open(t, set, clock.use)
	}
	reopen := func(ns *modelwalk.Namespace) {
		b := ns.Instances[0].(*sqliteBackend)
		if err := b.Close(t.Context()); err != nil {
			testerr.Fatal(t, err)
		}
		b.write = nil // The cleanup must not close it again.
		ns.Instances[0] = openNamespace(ns.Name)
	}

	w := modelwalk.New(t, p, modelwalk.Clock{Now: func() int64 { return clock.now }, Set: clock.set}, nil)
	w.AddNamespace("one", openNamespace("one"))
	w.AddNamespace("two", openNamespace("two"))
	w.SamePageTokens = true
	// Besides requests, the walk restarts instances and moves the clock by up to 8 hours either way.
	w.Mix.Extra = []modelwalk.Step{
		{Weight: 1, Do: reopen},
		{Weight: 1, Do: func(*modelwalk.Namespace) { clock.add(time.Duration(w.Rand.IntN(17)-8) * time.Hour) }},
	}
	w.Verify = func() { checkFile(t, clock.db) }
	return w
}
