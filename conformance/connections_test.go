package conformance

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/inprocess"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// growingPool is a process whose number of connections depends on how many claims it has sent.
type growingPool struct {
	store.Store
	size   func(claims int) int
	claims atomic.Int64
	ended  atomic.Bool
}

func (p *growingPool) Claim(ctx context.Context, req store.ClaimRequest) (store.ClaimAnswer, error) {
	p.claims.Add(1)
	return p.Store.Claim(ctx, req)
}

func (p *growingPool) End() { p.ended.Store(true) }

func (p *growingPool) Connections() int {
	if p.ended.Load() {
		return 0
	}
	return 1 + p.size(int(p.claims.Load()))
}

func TestConnectionCheckDistinguishesPoolFromLeak(t *testing.T) {
	kitTest(t)
	t.Parallel()
	check, _ := checks.Get("link/connections")
	for _, tc := range []struct {
		name  string
		size  func(claims int) int
		leaks bool
	}{
		{"pool grows quickly", func(claims int) int { return min(claims/2, 60) }, false},
		{"pool grows slowly", func(claims int) int { return min(claims/8, 40) }, false},
		{"fast leak", func(claims int) int { return claims }, true},
		{"slow leak", func(claims int) int { return claims / 8 }, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			res := runCheck(t, 1, check, func() kit.Subject {
				all := model.New(model.Options{})
				return &inprocess.Memory{Name: "model", Process: func(namespace string) store.Store {
					return &growingPool{Store: all.Namespace(namespace), size: tc.size}
				}}
			})

			leaks := res.Outcome == kit.Fail && strings.Contains(res.Reason, "leaks connections")
			if leaks != tc.leaks || (!leaks && res.Outcome != kit.Pass) {
				t.Errorf("want leak reported = %v, got\n%s", tc.leaks, res.Text())
			}
		})
	}
}
