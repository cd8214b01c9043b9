package transient_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/transient"
	"github.com/anarchon-go/anarchon/storekit"
)

func TestIs(t *testing.T) {
	for _, tc := range []struct {
		err  error
		want bool
	}{
		{nil, false},
		{fmt.Errorf("claim: %w", context.DeadlineExceeded), true},
		{store.ErrUnavailable, true},
		{store.ErrNotApplied, true},
		{fmt.Errorf("%w: read tcp: i/o timeout", store.ErrUnknown), true},
		{fmt.Errorf("%w: rabbitmq: the broker did not deliver the record back within callTimeout", store.ErrUnknown), true},
		{errors.New("container of redis-8.6 did not become ready: EOF"), true},
		{fmt.Errorf("%w: the plugin is down: the plugin ended (signal: killed)", context.DeadlineExceeded), true},
		{fmt.Errorf("%w: the plugin is down: the plugin ended (exit status 2)", context.DeadlineExceeded), false},
		{fmt.Errorf("%w: the backend panicked in History: timed out", store.ErrNotApplied), false},
		{fmt.Errorf("%w: the plugin process has exited", store.ErrNotApplied), false},
		{errors.Join(store.ErrUnavailable, storekit.ErrCrashLoop), false},
		{errors.New("plugin mysql: close: the plugin did not exit and was killed"), true},
		{errors.New("plugin sqlite: close: stop: outcome unknown: the store did not close in time"), true},
		{errors.New("plugin redis: close: calls in flight did not end within 2s"), true},
		{errors.New("plugin redis: close: stop: outcome unknown: could not flush"), false},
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

func TestUnavailable(t *testing.T) {
	for reason, want := range map[string]bool{
		"context deadline exceeded":      true,
		"redis: connection pool timeout": true,
		"database is locked":             true,
		"failed to connect:\n\tSASL auth: no answer in time; the server is busy, stopped or unreachable": true,
		"failed to connect:\n\tSASL auth: wrong password":                                                false,
		"the transaction was rolled back":                                                                false,
	} {
		if got := transient.Unavailable(fmt.Errorf("%w: %s", store.ErrNotApplied, reason)); got != want {
			t.Errorf("Unavailable(%q) = %v; want %v", reason, got, want)
		}
	}
}
