package kit_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// A refusal is inconclusive if it ends soon, or if its text names an overload or an outage. Any
// other refusal is a final failure.
func TestDeterministicRefusalIsAFailure(t *testing.T) {
	for _, tc := range []struct {
		message      string
		lasts        time.Duration
		inconclusive bool
	}{
		{"etcdserver: too many operations in txn request", time.Hour, false},
		{`syntax error at or near "FORM"`, time.Hour, false},
		{"E1234", time.Second, true},
		{"etcdserver: too many requests", time.Hour, true},
		{"etcdserver: request timed out", time.Hour, true},
		{"LOADING Redis is loading the dataset in memory", time.Hour, true},
		{"FATAL: sorry, too many clients already", time.Hour, true},
		{"database is locked", time.Hour, true},
		{"FATAL: the database system is in recovery mode", time.Hour, true},
		{"FATAL: the database system is shutting down", time.Hour, true},
		{"Error 1053: Server shutdown in progress", time.Hour, true},
		{"nats: insufficient resources", time.Hour, true},
		{"ProvisionedThroughputExceededException", time.Hour, true},
		{"rpc error: code = ResourceExhausted", time.Hour, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			end := time.Now().Add(tc.lasts)
			res := runCheck(t, &fake{claim: func(ctx context.Context, good store.Store, req store.ClaimRequest) (store.ClaimAnswer, error) {
				if time.Now().After(end) {
					return good.Claim(ctx, req)
				}
				return store.ClaimAnswer{}, fmt.Errorf("%w: %s", store.ErrNotApplied, tc.message)
			}}, winOnce)
			want(t, res, kit.Fail, tc.message)
			if res.Inconclusive != tc.inconclusive {
				t.Errorf("%q for %v: inconclusive is %v; want %v", tc.message, tc.lasts, res.Inconclusive, tc.inconclusive)
			}
		})
	}
}
