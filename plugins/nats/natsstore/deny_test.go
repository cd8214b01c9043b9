package natsstore

import (
	"errors"
	"fmt"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/anarchon-go/anarchon/core/store"
)

// TestDenialOfOneAmongSeveral checks that a denial is an unknown outcome if several pending
// requests share its subject, because the permission may have been revoked between them.
func TestDenialOfOneAmongSeveral(t *testing.T) {
	x := &exchange{requests: []request{{subject: "a"}, {subject: "a"}, {subject: "b"}}, replies: make([]reply, 3), remaining: 3, done: make(chan struct{})}
	l := &link{waiting: map[uint64]pendingRequest{1: {x, 0}, 2: {x, 1}, 3: {x, 2}}}
	for _, subject := range []string{"a", "b"} {
		l.onError(fmt.Errorf("%w for Publish to %q", nats.ErrPermissionViolation, subject), nil)
	}

	for i, wantNotApplied := range []bool{false, false, true} {
		err := x.replies[i].err
		if !errors.Is(err, nats.ErrPermissionViolation) {
			t.Errorf("request %d: error = %v, want a permission violation", i, err)
		}
		if errors.Is(err, store.ErrNotApplied) != wantNotApplied || errors.Is(err, store.ErrUnknown) == wantNotApplied {
			t.Errorf("request %d: error = %v; want not applied: %v, unknown: %v", i, err, wantNotApplied, !wantNotApplied)
		}
	}
}
