package redisstore

import (
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/modelwalk"
)

// walkVariant is a strategy and the model that corresponds to it.
type walkVariant struct {
	strategy string
	more     options
	memory   *store.Memory // nil for a lease store
	answers  []string      // the kinds that the walks must receive
}

var walkVariants = []walkVariant{
	{strategyLease, nil, nil, modelwalk.LeaseAnswers(append(modelwalk.ControlAnswers(), wonBelowNewer)...)},
	{strategyScript, options{"window": "1m", "historySize": 3}, &store.Memory{Window: time.Minute, Runs: 3}, takenAnswers},
	{strategyScript, options{"window": "24h", "historySize": 1000}, &store.Memory{Window: 24 * time.Hour, Runs: 1000}, takenAnswers},
	{strategyIDMP, options{"duration": "24h", "maxSize": 10000}, &store.Memory{Forever: true}, takenAnswers},
	{strategyStreamID, options{"maxFuture": "8784h"}, &store.Memory{Forever: true}, takenAnswers},
}

var takenAnswers = []string{"won", "finished", "late", "early", "recorded true", "recorded false"}

// TestAgainstModel compares the backend with the model on random requests.
func TestAgainstModel(t *testing.T) {
	for n, v := range walkVariants {
		t.Run(fmt.Sprint(v.strategy, n), func(t *testing.T) {
			requireStrategy(t, v.strategy)
			t.Parallel()
			modelwalk.Compare(t, modelwalk.Suite{Seeds: 24, Steps: 300, New: v.newWalk}, v.answers)
		})
	}
}

// TestPruneAgainstModel is TestAgainstModel with prunes among the requests.
func TestPruneAgainstModel(t *testing.T) {
	modelwalk.ComparePrune(t, modelwalk.Suite{Seeds: 12, Steps: 300, New: walkVariants[0].newWalk})
}

// TestWalkFindsFaults checks that the walk of TestAgainstModel can fail.
func TestWalkFindsFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("long: walks until each fault was found")
	}

	for kind, variants := range map[store.Kind][]walkVariant{store.KindLease: walkVariants[:1], store.KindClaimOnly: walkVariants[1:3]} {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			newWalk := func(t testing.TB, p modelwalk.Params) *modelwalk.Walk {
				return variants[int(p.Seed)%len(variants)].newWalk(t, p)
			}
			modelwalk.DetectFaults(t, modelwalk.Suite{Seeds: 60, Steps: 300, New: newWalk}, kind, nil)
		})
	}
}
