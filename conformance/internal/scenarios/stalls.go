package scenarios

import (
	"os"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/stall"
)

// significantStall is the delay that distinguishes a busy machine from an idle one. It is half of
// the tightest tolerances of the scenarios, because the probes only sample the delays, and a store
// that is slow to answer a small read takes much longer to accept a connection.
const significantStall = 75 * time.Millisecond

// probeInterval is the delay between two probes of the disk or the store.
const probeInterval = 250 * time.Millisecond

// watchStalls starts measuring how long the machine stalls. The returned function stops the
// measurement and returns the longest stall.
//
// It measures both the scheduling delay of this process and the time to flush a file. A stalled
// disk does not delay this process, but it blocks every commit of a store on the same machine.
func watchStalls() (longest func() time.Duration) {
	scheduling := stall.Watch(20*time.Millisecond, func() {})

	file, err := os.CreateTemp("", "anarchon-stall")
	if err != nil {
		return scheduling // a disk stall then counts as a failure, which is the strict choice
	}
	disk := stall.Watch(probeInterval, func() {
		// Only the duration matters, and a failed write has one too.
		file.WriteAt([]byte{0}, 0)
		file.Sync()
	})

	return func() time.Duration {
		defer os.Remove(file.Name())
		defer file.Close()
		return max(scheduling(), disk())
	}
}

// watchStore starts measuring how long the store takes to respond to a small read. The returned
// function stops the measurement and returns the longest response time.
//
// A server can be slow while this process and the disk are not, because concurrent plays use the
// same server, and the kernel gives all containers together one share of the CPU.
func (p *Play) watchStore() (longest func() time.Duration) {
	return watchResponses(&p.storeKills, func() error {
		// A backend without a history rejects this call itself, so a stall of its server goes unnoticed.
		_, err := p.probe.History(p.ctx, store.HistoryRequest{Job: "stall-probe", Limit: 1})
		return err
	})
}

// storeKills counts how often the script has killed the store and started it again.
type storeKills struct{ killed, restarted atomic.Int32 }

// watchResponses calls read periodically. The returned function stops the calls and returns the
// duration of the slowest. An outage that the script caused is not a stall, so the calls from a kill
// up to the first success after the restart are ignored.
func watchResponses(kills *storeKills, read func() error) (longest func() time.Duration) {
	var worst time.Duration
	var recovered int32 // the number of kills after which a call has succeeded
	stop := stall.Watch(probeInterval, func() {
		start := time.Now()
		restarted := kills.restarted.Load()
		err := read()
		if kills.killed.Load() == recovered {
			worst = max(worst, time.Since(start))
		} else if err == nil {
			recovered = restarted
		}
	})

	return func() time.Duration {
		stop()
		return worst
	}
}
