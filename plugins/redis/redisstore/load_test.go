package redisstore

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/budget"
)

// load simulates a service with many jobs and short histories. Every claim is granted, closes the
// previous run and trims the history, which is the most expensive path.
type load struct {
	jobs []string
	next atomic.Int64
}

const loadJobs = 1024

// newLoad fills the histories through b, so that measurements reflect the steady state.
func newLoad(t testing.TB, b *Backend) *load {
	t.Helper()
	l := &load{}
	for i := range loadJobs {
		l.jobs = append(l.jobs, fmt.Sprint("reports/customer-", i))
	}
	for range 4 * loadJobs / 256 {
		var qs []store.ClaimRequest
		for range 256 {
			qs = append(qs, l.claim())
		}
		for _, r := range b.ClaimBatch(t.Context(), qs) {
			if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
				t.Fatalf("filling the histories: %+v, %v", r.Answer, r.Err)
			}
		}
	}
	return l
}

// claim returns the next claim, cycling through the jobs. It is safe for concurrent use.
func (l *load) claim() store.ClaimRequest {
	n := l.next.Add(1)
	q := claimOf(l.jobs[n%loadJobs], noon+n/loadJobs)
	q.MaxLate, q.MaxEarly = store.MaxBound, store.MaxBound
	q.Overlap, q.HistorySize, q.Lease = store.OverlapAllow, 3, time.Millisecond
	return q
}

// callers runs n goroutines that send single claims for the duration span, and returns the number
// of grants per second.
func (l *load) callers(t testing.TB, n int, span time.Duration, claim func(context.Context, store.ClaimRequest) (store.ClaimAnswer, error)) float64 {
	t.Helper()
	var granted, lost atomic.Int64
	rate := budget.Rate(t, n, span, func(ctx context.Context, _ int) (int, error) {
		a, err := claim(ctx, l.claim())
		if a.Verdict != store.VerdictWon { // Two claims of one job overtook each other.
			lost.Add(1)
			return 0, err
		}
		granted.Add(1)
		return 1, err
	})
	if lost.Load()*50 > granted.Load() {
		t.Fatalf("%d claims were granted and %d were not; more jobs are needed", granted.Load(), lost.Load())
	}
	return rate
}

// raw measures the server's maximum throughput by sending the same script and arguments with
// minimal client overhead. Each connection keeps depth claims in flight, with items claims per
// call. It stops after span or after the given number of rounds.
func (l *load) raw(t testing.TB, b *Backend, server string, conns, depth, items, rounds int, span time.Duration) float64 {
	t.Helper()
	u, err := url.Parse(server)
	if err != nil {
		t.Fatal("the server's URL can't be parsed")
	}
	type stream struct {
		conn   net.Conn
		rounds [][]byte
	}
	var streams []stream
	for range conns {
		conn, err := net.Dial("tcp", u.Host)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		streams = append(streams, stream{conn: conn})
	}
	for range rounds { // in sending order, so that slots increase
		for i := range streams {
			var buf bytes.Buffer
			for range depth / items {
				c := b.strategy.newBatchCall(b.strategy.claim, items)
				for range items {
					q := l.claim()
					b.strategy.addClaim(&c, &q)
				}
				words := newCommand(t.Context(), &c, true).Args()
				fmt.Fprintf(&buf, "*%d\r\n", len(words))
				for _, w := range words {
					s := fmt.Sprint(w)
					fmt.Fprintf(&buf, "$%d\r\n%s\r\n", len(s), s)
				}
			}
			streams[i].rounds = append(streams[i].rounds, buf.Bytes())
		}
	}
	var wg sync.WaitGroup
	var answered atomic.Int64
	begin := time.Now()
	for _, s := range streams {
		wg.Go(func() {
			r := bufio.NewReaderSize(s.conn, 64<<10)
			for _, round := range s.rounds {
				if time.Since(begin) > span {
					return
				}
				if _, err := s.conn.Write(round); err != nil {
					t.Error(err)
					return
				}
				for range depth / items {
					if err := skipAnswers(r, items); err != nil {
						t.Error(err)
						return
					}
				}
				answered.Add(int64(depth))
			}
		})
	}
	wg.Wait()
	return float64(answered.Load()) / time.Since(begin).Seconds()
}

// skipAnswers discards the reply to one call, which is a list with one string per claim.
func skipAnswers(r *bufio.Reader, items int) error {
	for line := range 1 + 2*items { // the strings contain no newlines
		text, err := r.ReadSlice('\n')
		if err != nil {
			return err
		}
		if line == 0 && text[0] != '*' || line%2 == 1 && text[0] != '$' {
			return fmt.Errorf("claims were answered %q", text)
		}
	}
	return nil
}
