package storekit

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// BenchmarkHeartbeat measures the overhead of a plugin process, with one caller and with many,
// compared with the same store in this process.
func BenchmarkHeartbeat(b *testing.B) {
	req := store.HeartbeatRequest{Job: "job", Slot: 1, Token: 1, Lease: time.Second}
	b.Run("in process", func(b *testing.B) {
		s := newModel(Env{})
		for b.Loop() {
			if _, err := s.Heartbeat(b.Context(), req); err != nil {
				b.Fatal(err)
			}
		}
	})

	c := open(b, testPlugin(b, "model", nil))
	b.Run("alone", func(b *testing.B) {
		for b.Loop() {
			if _, err := c.Heartbeat(b.Context(), req); err != nil {
				b.Fatal(err)
			}
		}
	})
	for _, callers := range []int{16, 256} {
		b.Run(fmt.Sprint(callers, " callers"), func(b *testing.B) {
			b.SetParallelism(callers / runtime.GOMAXPROCS(0))
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					if _, err := c.Heartbeat(b.Context(), req); err != nil {
						b.Error(err)
						return
					}
				}
			})
		})
	}
}

// granting grants all claims and keeps nothing.
type granting struct{ *fake }

func (granting) ClaimBatch(_ context.Context, reqs []store.ClaimRequest) []store.Result[store.ClaimAnswer] {
	won := store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Left: time.Second}
	return slices.Repeat([]store.Result[store.ClaimAnswer]{{Answer: won}}, len(reqs))
}

// BenchmarkClaims measures the overhead that the host and the SDK add to a batch of claims.
func BenchmarkClaims(b *testing.B) {
	factory := func(env Env) Backend { return granting{newFake(env).(*fake)} }
	run := func(form string, c *Client) {
		for _, n := range []int{1, 64} {
			b.Run(fmt.Sprint(form, "/", n), func(b *testing.B) {
				reqs := slices.Repeat([]store.ClaimRequest{claim("a")}, n)
				claimBatch := c.Batches().Claim
				b.ReportAllocs()
				for b.Loop() {
					if err := claimBatch(b.Context(), reqs)[0].Err; err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}

	run("in process", open(b, inProcessPlugin(b, factory, nil)))
	run("gRPC", serving(b, factory(Env{Logger: testLogger(b)})))
}
