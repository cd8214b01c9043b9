package transient_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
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
		{errors.New("container of redis-8.8 did not become ready: EOF"), true},
		{fmt.Errorf("%w: the plugin is down: the plugin ended (signal: killed)", context.DeadlineExceeded), true},
		{fmt.Errorf("%w: the plugin is down: the plugin ended (exit status 2)", context.DeadlineExceeded), false},
		{fmt.Errorf("%w: the backend panicked in History: timed out", store.ErrNotApplied), false},
		{fmt.Errorf("%w: the plugin process has exited", store.ErrNotApplied), false},
		{errors.Join(store.ErrUnavailable, errors.New(transient.CrashLoop)), false},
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
		`column "locked_until" does not exist`:                                                           false,
		"no such column: timeout_ms":                                                                     false,
		"the transaction was rolled back":                                                                false,
	} {
		if got := transient.Unavailable(fmt.Errorf("%w: %s", store.ErrNotApplied, reason)); got != want {
			t.Errorf("Unavailable(%q) = %v; want %v", reason, got, want)
		}
	}
}

func TestNamesOverload(t *testing.T) {
	overload := []string{
		"ThrottlingException: Rate exceeded",
		`{"__type":"ProvisionedThroughputExceededException"}`,
		"SQLITE_BUSY",
		"database is locked (5) (SQLITE_BUSY)",
		"database table is locked: records",
		"ERROR: could not serialize access due to concurrent update (SQLSTATE 40001)",
		"ERROR: deadlock detected (SQLSTATE 40P01)",
		"ERROR: canceling statement due to lock timeout (SQLSTATE 55P03)",
		`canceling statement due to lock timeout while locking tuple (0,1) in relation "jobs"`,
		"FATAL: sorry, too many clients already (SQLSTATE 53300)",
		"FATAL: the database system is starting up (SQLSTATE 57P03)",
		"failed to connect:\n\tdial tcp 127.0.0.1:5432: connection refused",
		"Serialization failure",
		"restart transaction: RETRY_SERIALIZABLE",
		"transaction conflict",
		"Error 1205 (HY000): Lock wait timeout exceeded; try restarting transaction",
		"Error 1213 (40001): Deadlock found when trying to get lock; try restarting transaction",
		"Error 1040: Too many connections",
		"invalid connection",
		"LOADING Redis is loading the dataset in memory",
		"BUSY Redis is busy running a script",
		"CLUSTERDOWN The cluster is down",
		"TRYAGAIN Multiple keys request during rehashing of slot",
		"redis: connection pool timeout",
		"nats: no responders available for request",
		"nats: JetStream system temporarily unavailable",
		"nats: server is disconnected",
		"disconnected",
		`Exception (504) Reason: "channel/connection is not open"`,
		`Exception (320) Reason: "CONNECTION_FORCED - broker forced connection closure with reason 'shutdown'"`,
		"(WriteConflict) Write conflict during plan execution",
		"etcdserver: leader changed",
		"write: broken pipe",
		"unexpected EOF",
	}
	bugs := []string{
		`ERROR: column "locked_until" does not exist (SQLSTATE 42703)`,
		`ERROR: column j.locked_until does not exist (SQLSTATE 42703)`,
		`ERROR: relation "leader_locks" does not exist (SQLSTATE 42P01)`,
		"Error 1054 (42S22): Unknown column 'locked_until' in 'field list'",
		"SQL logic error: no such column: timeout_ms (1)",
		"SQL logic error: table jobs has no column named cancelled (1)",
		"ERROR: there is no unique or exclusion constraint matching the ON CONFLICT specification (SQLSTATE 42P10)",
		"SQL logic error: ON CONFLICT clause does not match any PRIMARY KEY or UNIQUE constraint (1)",
		`SQL logic error: near "CONFLICT": syntax error (1)`,
		"Error 1064 (42000): You have an error in your SQL syntax near 'CONFLICT (k) DO UPDATE SET locked = 1' at line 1",
		"cannot deserialize record",
		"Deserialization failed",
		"cannot serialize record",
	}

	for want, texts := range map[bool][]string{true: overload, false: bugs} {
		for _, text := range texts {
			for _, class := range []error{store.ErrNotApplied, store.ErrUnknown} {
				if err := fmt.Errorf("%w: %s", class, text); transient.NamesOverload(err) != want {
					t.Errorf("NamesOverload(%q) = %v; want %v", err, !want, want)
				}
			}
		}
	}
}
