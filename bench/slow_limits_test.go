package bench

import (
	"time"

	"github.com/anarchon-go/anarchon/bench/slowinstance/workload"
)

// The fleets of TestSlowStore.
var (
	smallFleet = fleetSize{instances: 10, jobs: 200}
	largeFleet = fleetSize{instances: 30, jobs: 1000}
)

// slowLimit holds the harshest faults at which no trial has missed a run. The steps are doublings.
type slowLimit struct {
	column string

	sync, statement time.Duration // with smallFleet
	cores           float64       // likewise
	largeCores      float64       // with largeFleet
}

var slowLimits = []slowLimit{
	{column: "postgres", sync: 2 * time.Second, statement: 2 * time.Second, cores: 0.05, largeCores: 0.2},
	{column: workload.River, sync: 4 * time.Second, statement: 2 * time.Second, cores: 0.05, largeCores: 0.1},
	{column: "mariadb", sync: time.Second, statement: 2 * time.Second, cores: 0.025, largeCores: 0.2},
	{column: "mysql", sync: 500 * time.Millisecond, statement: 2 * time.Second, cores: 0.05, largeCores: 0.2},
	{column: "redis", sync: 2 * time.Second, statement: 4 * time.Second, cores: 0.00625, largeCores: 0.1},
}

// cells returns a cell for each limit, with a fault that is factor times as harsh.
func (l slowLimit) cells(factor int) []slowCell {
	return []slowCell{
		{column: l.column, fleetSize: smallFleet, fault: fault{sync: l.sync * time.Duration(factor)}},
		{column: l.column, fleetSize: smallFleet, fault: fault{statement: l.statement * time.Duration(factor)}},
		{column: l.column, fleetSize: smallFleet, fault: fault{cores: l.cores / float64(factor)}},
		{column: l.column, fleetSize: largeFleet, fault: fault{cores: l.largeCores / float64(factor)}},
	}
}

// limitSessions returns the cells at and one step beyond slowLimits, in groups that run concurrently. At the
// limits, the large fleets have their own group, because they would disturb the others.
func limitSessions() [][]slowCell {
	var small, large, beyond []slowCell
	for _, limit := range slowLimits {
		for _, cell := range limit.cells(1) {
			cell.isWithinLimit = true
			if cell.fleetSize == largeFleet {
				large = append(large, cell)
			} else {
				small = append(small, cell)
			}
		}

		if limit.column != workload.River {
			beyond = append(beyond, limit.cells(2)...)
		}
	}
	return [][]slowCell{small, large, beyond}
}
