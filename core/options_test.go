package core

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestOptions(t *testing.T) {
	for _, tt := range []struct {
		name string
		o    Options
		want string // substring of the error; empty if there is none
	}{
		{"zero", Options{}, ""},
		{"instance of 200 bytes", Options{Instance: strings.Repeat("i", 200)}, ""},
		{"instance of 201 bytes", Options{Instance: strings.Repeat("i", 201)}, "instance"},
		{"instance not UTF-8", Options{Instance: "\xff"}, "instance"},
		{"max runs", Options{MaxRuns: -1}, "max runs is -1"},
		{"grace", Options{Grace: -time.Second}, "grace is -1s"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			o, err := tt.o.validate()
			if tt.want != "" {
				if err == nil || !strings.Contains(err.Error(), tt.want) {
					t.Errorf("error is %v, want one about %q", err, tt.want)
				}
				return
			}

			if err != nil {
				t.Fatal(err)
			}
			if o.Logger == nil {
				t.Error("Logger is nil, want a default")
			}
			if o.Now == nil {
				t.Error("Now is nil, want a default")
			}
			if err := store.CheckName("instance", o.Instance); err != nil {
				t.Errorf("Instance = %q, want a valid name: %v", o.Instance, err)
			}
		})
	}
}

// TestNewChecksTheDefaults checks that New rejects defaults that are invalid for every job, and
// accepts those that a job's schedule or timing could make valid.
func TestNewChecksTheDefaults(t *testing.T) {
	for _, tt := range []struct {
		name string
		t    Timing
		kind store.Kind
		want string // substring of the error; empty if there is none
	}{
		{"zero", Timing{}, store.KindLease, ""},
		{"long jitter, for jobs with long gaps", Timing{Jitter: 10 * time.Second, MaxLate: 20 * time.Second}, store.KindLease, ""},
		{"short max late, for jobs each second", Timing{MaxLate: 300 * time.Millisecond}, store.KindLease, ""},
		{"nothing extra", Timing{Jitter: Disabled, CatchUp: Disabled}, store.KindLease, ""},
		{"negative max late", Timing{MaxLate: -time.Second}, store.KindLease, "max late is -1s"},
		{"negative jitter", Timing{Jitter: -time.Second}, store.KindLease, "jitter is -1s"},
		{"jitter that overflows", Timing{Jitter: 1<<63 - 1}, store.KindLease, "max late"},
		{"heartbeat", Timing{Lease: 6 * time.Second, Heartbeat: 3 * time.Second}, store.KindLease, "heartbeat is 3s"},
		{"claim-only store ignores the lease", Timing{Lease: 6 * time.Second, Heartbeat: 3 * time.Second}, store.KindClaimOnly, ""},
		{"attempts", Timing{MaxAttempts: 101}, store.KindLease, "max attempts is 101"},
		{"two", Timing{MaxAttempts: -1, HistorySize: -1}, store.KindLease, "history size is -1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			// A memory window that is too short for the defaults is reported per job, not by New.
			d := store.Description{Kind: tt.kind, Memory: store.Memory{Window: 30 * time.Second}}
			_, err := New(describeOnlyStore{d: d}, Options{Timing: tt.t})

			var rule *RuleError
			switch {
			case tt.want == "":
				if err != nil {
					t.Errorf("error is %v, want none", err)
				}
			case !errors.As(err, &rule) || !strings.Contains(err.Error(), tt.want):
				t.Errorf("error is %v, want a rule about %q", err, tt.want)
			}
		})
	}
}

func TestInstanceNamesDiffer(t *testing.T) {
	seen := map[string]bool{}
	for range 100 {
		o, err := Options{}.validate()
		if err != nil || seen[o.Instance] {
			t.Fatalf("generated instance name %q is a duplicate, or validate failed: %v", o.Instance, err)
		}
		seen[o.Instance] = true
	}
}

// describeOnlyStore is a store that only describes itself.
type describeOnlyStore struct {
	store.Store
	d   store.Description
	err error
}

func (d describeOnlyStore) Describe(context.Context) (store.Description, error) { return d.d, d.err }

func TestNewRefuses(t *testing.T) {
	for _, tt := range []struct {
		name string
		s    store.Store
		o    Options
		want string
	}{
		{"no store", nil, Options{}, "store is nil"},
		{"bad options", describeOnlyStore{d: leaseStore}, Options{MaxRuns: -1}, "max runs"},
		{"a store that fails", describeOnlyStore{err: io.ErrUnexpectedEOF}, Options{}, "unexpected EOF"},
		{"a store of no kind", describeOnlyStore{}, Options{}, "kind(0)"},
		{"a store of a later kind", describeOnlyStore{d: store.Description{Kind: 9}}, Options{}, "kind(9)"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if _, err := New(tt.s, tt.o); err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("error is %v, want one with %q", err, tt.want)
			}
		})
	}
}

func TestPanicError(t *testing.T) {
	err := error(&PanicError{Value: io.EOF, Stack: []byte("stack")})
	if !errors.Is(err, io.EOF) {
		t.Errorf("error %q does not match its panic value, io.EOF", err)
	}
	if !strings.Contains(err.Error(), "EOF") || !strings.Contains(err.Error(), "stack") {
		t.Errorf("error is %q, want it to contain the value and the stack", err)
	}

	err = &PanicError{Value: "text"}
	if got := errors.Unwrap(err); got != nil {
		t.Errorf("a panic with a string wraps %v, want nil", got)
	}
	if !strings.Contains(err.Error(), "text") {
		t.Errorf("error is %q, want it to contain the value", err)
	}

	err = &PanicError{}
	if !strings.Contains(err.Error(), "Goexit") {
		t.Errorf("error without a value is %q, want it to mention Goexit", err)
	}
}

func TestRunLogsAsAGroup(t *testing.T) {
	var b strings.Builder
	log := slog.New(slog.NewTextHandler(&b, nil))
	log.Info("sent", "run", Run{Job: "a", ScheduledAt: store.Time(1767225600000), Attempt: 1, Token: 5, Reason: store.ReasonScheduled})
	for _, want := range []string{"run.job=a", "run.slot=2026-01-01T00:00:00.000Z", "run.attempt=1", "run.token=5", "run.reason=scheduled"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("no %s in %s", want, b.String())
		}
	}
}
