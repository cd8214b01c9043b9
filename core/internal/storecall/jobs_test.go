package storecall

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

func TestEachReadOfReadJobsHasOneTimeout(t *testing.T) {
	const timeout = 10 * time.Second
	for _, test := range []struct {
		callTime, wantTook time.Duration
		wantErr            bool
	}{
		{callTime: 9 * time.Second, wantTook: 18 * time.Second},
		{callTime: time.Hour, wantTook: timeout, wantErr: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			slowly := func(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
				if err := wait.For(ctx, test.callTime); err != nil {
					return nil, err
				}
				return call(ctx)
			}
			ctx, cancel := context.WithTimeout(t.Context(), CallsOfReadJobs*timeout)
			defer cancel()

			start := time.Now()
			_, err := ReadJobs(ctx, &wrap.Store{To: model.New(model.Options{}), By: slowly}, store.JobsRequest{Jobs: []string{"j"}})

			if took := time.Since(start); took != test.wantTook {
				t.Errorf("with calls of %v, ReadJobs took %v, want %v", test.callTime, took, test.wantTook)
			}
			if (err != nil) != test.wantErr {
				t.Errorf("with calls of %v, the error is %v, want an error: %v", test.callTime, err, test.wantErr)
			}
		})
	}
}

func TestEmptySelectionReadsNoRecords(t *testing.T) {
	calls := 0
	count := func(ctx context.Context, _ any, call func(context.Context) (any, error)) (any, error) {
		calls++
		return call(ctx)
	}

	query := Selection{Request: store.JobsRequest{Jobs: []string{"j"}}, Records: func(store.JobsAnswer) []string { return nil }}
	if _, err := ReadSelected(t.Context(), &wrap.Store{To: model.New(model.Options{}), By: count}, query); err != nil {
		t.Fatal(err)
	}
	if calls != 1 {
		t.Errorf("ReadSelected made %d calls, want 1", calls)
	}
}
