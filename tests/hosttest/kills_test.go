package hosttest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/history"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

const (
	killHosts      = 3 // services, each with a plugin of its own
	killWorkers    = 8 // per host
	killJobs       = 6
	killEpisode    = 2 * time.Second        // switch to new job names this often, because short histories are fast to verify
	killEvery      = 250 * time.Millisecond // at most
	killsPerClient = 3                      // reopen a host after this many kills, before its restart delays grow long
)

// host is one service's client of its plugin.
type host struct {
	plugin storekit.Plugin
	record *history.Recorder

	mu     sync.Mutex
	client *storekit.Client
	kills  int
}

func (h *host) open(t *testing.T) {
	c, err := storekit.Open(context.Background(), h.plugin)
	if err != nil {
		testerr.Fatal(t, err)
	}

	// Call Describe as a scheduler does, which makes the host check grants too.
	if _, err := c.Describe(context.Background()); err != nil {
		testerr.Error(t, err)
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	h.client = c
	h.kills = 0
}

func (h *host) current() *storekit.Client {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.client
}

// kill kills the plugin, and reopens the host after several kills. It reports whether there was a
// process to kill.
func (h *host) kill(t *testing.T) bool {
	c := h.current()
	pid := c.PID()
	if pid == 0 {
		return false
	}
	syscall.Kill(pid, syscall.SIGKILL)

	h.mu.Lock()
	h.kills++
	needsReopening := h.kills >= killsPerClient
	h.mu.Unlock()

	if needsReopening {
		go c.Close() // calls in flight may still use it
		h.open(t)
	}
	return true
}

// Plugins are killed at random moments under load, and the answers that callers received are
// verified against the protocol's model. There are 50 kills by default and 1000 with -full.
func TestRandomKills(t *testing.T) {
	t.Parallel()
	for _, backend := range []struct {
		name   string
		plugin func(*testing.T) storekit.Plugin
	}{
		{"sqlite", func(t *testing.T) storekit.Plugin { return sqlite(newFile(t)) }},
		{"redis", redis},
	} {
		t.Run(backend.name, func(t *testing.T) {
			t.Parallel()
			kills := 50
			if *full {
				kills = 1000
			}

			p := backend.plugin(t)
			p.Logger = quietLogger()
			probe := open(t, p) // also skips where the plugin can't run
			killUnderLoad(t, p, probe, kills)
		})
	}
}

func killUnderLoad(t *testing.T, p storekit.Plugin, probe store.Store, kills int) {
	recorder := history.NewRecorder("plugins are killed", store.KindLease)
	defer checkHistory(t, recorder) // also runs if a timeout stops the test

	seed := inconclusive.Seed()
	t.Logf("seed %d", seed)
	rng := rand.New(rand.NewPCG(seed, seed))

	hosts := make([]*host, killHosts)
	for i := range hosts {
		hosts[i] = &host{plugin: p, record: recorder}
		hosts[i].open(t)
		defer func() { hosts[i].current().Close() }()
	}

	ctx, stop := context.WithCancel(t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	for i := range killHosts * killWorkers {
		hostIndex := i % killHosts
		jobIndex := (i / killHosts) % killJobs // so that every host competes for every job
		h := hosts[hostIndex]
		w := &worker{
			name:  fmt.Sprint("w", i),
			rng:   rand.New(rand.NewPCG(seed, uint64(i))),
			lease: workLease,
			store: func() store.Store { return recorder.Store(fmt.Sprint("host ", hostIndex), h.current()) },
			job:   func() string { return fmt.Sprintf("job %d, part %d", jobIndex, recorder.Elapsed()/killEpisode) },
		}
		load.Go(func() {
			if err := w.run(ctx); err != nil {
				t.Error(err)
			}
		})
	}

	for done := 0; done < kills; {
		time.Sleep(time.Duration(rng.Int64N(int64(killEvery))))
		if hosts[rng.IntN(killHosts)].kill(t) {
			done++
		}
	}
	stop()
	load.Wait()

	jobs := map[string]bool{}
	for _, o := range recorder.History().Ops {
		jobs[o.Jobs()[0]] = true
	}

	// Read the store's final state, which shows what the unanswered calls did.
	last := recorder.Store("probe", probe)
	for job := range jobs {
		if _, err := last.History(t.Context(), store.HistoryRequest{Job: job, Limit: store.MaxHistory}); err != nil {
			testerr.Fatal(t, err)
		}
	}

	stats := recorder.History().Stats()
	t.Logf("%d kills in %v, %d jobs: %v", kills, recorder.Elapsed().Round(time.Second), len(jobs), stats)
	sawEveryCase := stats.Lost != 0 && stats.Takeovers != 0 && stats.Contended != 0
	if stats.Calls < 10*kills || !sawEveryCase {
		inconclusive.Errorf(t, "too little happened for the kills to prove anything")
	}
}

// checkHistory fails the test if the recorded calls violate the protocol's rules.
func checkHistory(t *testing.T, r *history.Recorder) {
	begin := time.Now()
	if j := history.Judge(r.History(), 0); j.Verdict != history.Legal {
		t.Errorf("the history is %v, want %v: %s", j.Verdict, history.Legal, j.Reason)
		if j.Culprit != nil {
			minimal, steps := history.Minimise(j.Culprit, 0, time.Now().Add(30*time.Second))
			t.Logf("what is left, without %q:\n%s", steps, history.Ladder(minimal))
		}
	}
	t.Logf("verified in %v", time.Since(begin).Round(time.Millisecond))
}
