package transient_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/transient"
	"github.com/anarchon-go/anarchon/core/store"
)

func TestIs(t *testing.T) {
	for _, tc := range []struct {
		err  error
		want bool
	}{
		{nil, false},
		{fmt.Errorf("claim: %w", context.DeadlineExceeded), true},
		{store.ErrAway, true},
		{store.ErrNotApplied, true},
		{fmt.Errorf("%w: read tcp: i/o timeout", store.ErrUnknown), true},
		{errors.New("container of redis-8.6 does not serve: EOF"), true},
		{store.ErrUnknown, false},
		{store.ErrStoreFormat, false},
		{fmt.Errorf("%w: option: timeout is negative", store.ErrInvalid), false},
		{errors.New("exit status 2\npanic: context deadline exceeded"), false},
	} {
		if got := transient.Is(tc.err); got != tc.want {
			t.Errorf("Is(%q) = %v; want %v", tc.err, got, tc.want)
		}
	}
}
