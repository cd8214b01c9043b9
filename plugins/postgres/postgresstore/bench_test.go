package postgresstore

import (
	"fmt"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// benchConnections is the number of connections that a benchmark keeps busy.
const benchConnections = 4

// BenchmarkClaim measures granted claims, singly and in batches; ns/op is per claim. The jobs
// already exist and have full histories, as in a long-running service.
func BenchmarkClaim(b *testing.B) {
	for _, size := range []int{1, 16, 64, 256} {
		b.Run(fmt.Sprint("batch=", size), func(b *testing.B) {
			l := newLoad(b, testSettings(b), size)
			b.ResetTimer()
			var left atomic.Int64
			left.Store(int64(b.N))
			l.run(b, func() bool { return left.Add(-int64(size)) > -int64(size) })
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "claims/s")
		})
	}
}

// BenchmarkHeartbeat measures renewals, in batches as an instance sends them.
func BenchmarkHeartbeat(b *testing.B) {
	for _, size := range []int{1, 64} {
		b.Run(fmt.Sprint("batch=", size), func(b *testing.B) {
			backend := open(b, testSettings(b))
			now := time.Now().UnixMilli()
			var beats []store.HeartbeatRequest
			for i, r := range backend.ClaimBatch(b.Context(), claims(size, now)) {
				beats = append(beats, store.HeartbeatRequest{Job: fmt.Sprint("j", i), Slot: now, Token: r.Answer.Token, Lease: time.Minute})
			}
			for n := 0; b.Loop(); n++ {
				if n%size > 0 {
					continue // one iteration is one heartbeat
				}
				for _, r := range backend.HeartbeatBatch(b.Context(), beats) {
					if r.Err != nil || !r.Answer.Renewed {
						b.Fatal(r)
					}
				}
			}
		})
	}
}

// BenchmarkLosing measures the calls that an instance makes for 256 runs that are already granted.
func BenchmarkLosing(b *testing.B) {
	backend, now := open(b, testSettings(b)), time.Now().UnixMilli()
	qs := claims(256, now)
	backend.ClaimBatch(b.Context(), qs)
	var names []string
	for i := range qs {
		qs[i].ID, names = store.NewClaimID(), append(names, qs[i].Job)
	}
	run := func(name string, call func() error) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if err := call(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
	run("claim", func() error { return backend.ClaimBatch(b.Context(), qs)[0].Err })
	run("jobs", func() error {
		_, err := backend.Jobs(b.Context(), store.JobsRequest{Jobs: names})
		return err
	})
	run("open jobs", func() error {
		_, err := backend.Jobs(b.Context(), store.JobsRequest{Jobs: names, OpenSlot: now})
		return err
	})
	run("unfinished", func() error {
		_, err := backend.Unfinished(b.Context(), store.UnfinishedRequest{Jobs: names})
		return err
	})
}

// load simulates a service with short histories and one batch of jobs per connection.
type load struct {
	*Backend
	jobs  [benchConnections][]string
	slots [benchConnections]int64
}

func newLoad(t testing.TB, set settings, size int) *load {
	set.poolSize = benchConnections
	l := &load{Backend: open(t, set)}
	for c := range l.jobs {
		l.slots[c] = time.Now().UnixMilli()
		for i := range size {
			l.jobs[c] = append(l.jobs[c], fmt.Sprintf("reports/customer-%d-%d", c, i))
		}
	}
	rounds := 4 * benchConnections // enough to fill histories of three runs
	var n atomic.Int64
	l.run(t, func() bool { return n.Add(1) <= int64(rounds) })
	return l
}

// run claims one batch of jobs per connection repeatedly, while more returns true.
func (l *load) run(t testing.TB, more func() bool) {
	var wait sync.WaitGroup
	for c := range l.jobs {
		wait.Go(func() {
			for more() && !t.Failed() {
				l.claim(t, c)
			}
		})
	}
	wait.Wait()
}

// claim claims the next slot of each job in a batch. Every claim also closes the previous run,
// whose lease has expired, and trims the history.
func (l *load) claim(t testing.TB, c int) {
	l.slots[c]++
	qs := make([]store.ClaimRequest, len(l.jobs[c]))
	for i, job := range l.jobs[c] {
		q := raceClaim(job, l.slots[c])
		q.HistorySize, q.Lease = 3, time.Millisecond
		qs[i] = q
	}
	for i, r := range l.ClaimBatch(t.Context(), qs) {
		if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
			t.Errorf("%+v: %+v, %v", qs[i], r.Answer, r.Err)
			return
		}
	}
}

// rate runs the load for a while and returns claims per second.
func (l *load) rate(t testing.TB, during time.Duration) float64 {
	var n atomic.Int64
	begin := time.Now()
	l.run(t, func() bool {
		n.Add(1)
		return time.Since(begin) < during
	})
	return float64((n.Load()-benchConnections)*int64(len(l.jobs[0]))) / time.Since(begin).Seconds()
}

// at returns the settings with another server address.
func (s settings) at(t testing.TB, host string) settings {
	return s.withURL(t, func(u *url.URL) { u.Host = host })
}
