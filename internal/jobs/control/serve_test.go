package control

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestNamespaceSubmit(t *testing.T) {
	const now = 100_000_000
	many := func(n int, r Request) (all []Request) {
		for i := range n {
			r.Job = fmt.Sprint("other", i)
			r.ID = int64(i + 1)
			all = append(all, r)
		}
		return all
	}
	open := Request{Job: "job", ID: 7, Expires: now + 1}

	for _, tt := range []struct {
		name            string
		before          Namespace
		id              int64 // of the submitted request
		wantErr         error
		wantRequests    int // in the record afterwards
		wantDroppedUpTo int64
	}{
		{
			name:         "first",
			id:           now,
			wantRequests: 1,
		},
		{
			name:         "repeat",
			before:       Namespace{Requests: []Request{open}},
			id:           7,
			wantRequests: 1,
		},
		{
			name:         "another is open",
			before:       Namespace{Requests: []Request{open}},
			id:           now,
			wantErr:      ErrRequestOpen,
			wantRequests: 1,
		},
		{
			name:         "another has expired",
			before:       Namespace{Requests: []Request{{Job: "job", ID: 7, Expires: now}}},
			id:           now,
			wantRequests: 2,
		},
		{
			name:            "dropped id",
			before:          Namespace{DroppedUpTo: 7},
			id:              7,
			wantErr:         ErrRequestTooOld,
			wantDroppedUpTo: 7,
		},
		{
			name:    "id in the future",
			id:      2 * now,
			wantErr: store.ErrInvalid,
		},
		{
			name:            "ended long ago",
			before:          Namespace{Requests: many(3, Request{Outcome: Started, EndedAt: 1})},
			id:              now,
			wantRequests:    1,
			wantDroppedUpTo: 3,
		},
		{
			name:         "still running",
			before:       Namespace{Requests: many(3, Request{Outcome: Started, ClosedAt: 1})},
			id:           now,
			wantRequests: 4,
		},
		{
			name:            "full of ended runs",
			before:          Namespace{Requests: many(100, Request{Outcome: Started, EndedAt: now})},
			id:              now,
			wantRequests:    100,
			wantDroppedUpTo: 1,
		},
		{
			name:         "full of running re-runs",
			before:       Namespace{Requests: many(100, Request{Outcome: Started, ClosedAt: now, Rerun: 1})},
			id:           now,
			wantErr:      ErrRecordFull,
			wantRequests: 100,
		},
		{
			name:         "too large",
			before:       Namespace{Requests: many(60, Request{Expires: now + 1, Why: strings.Repeat("x", 500)})},
			id:           now,
			wantErr:      ErrRecordFull,
			wantRequests: 60,
		},
	} {
		n := tt.before.Clone()
		err := n.Submit(Request{Job: "job", ID: tt.id}, now)
		if !errors.Is(err, tt.wantErr) {
			t.Errorf("%s: Submit = %v, want %v", tt.name, err, tt.wantErr)
		}
		if len(n.Requests) != tt.wantRequests {
			t.Errorf("%s: %d requests, want %d", tt.name, len(n.Requests), tt.wantRequests)
		}
		if n.DroppedUpTo != tt.wantDroppedUpTo {
			t.Errorf("%s: DroppedUpTo = %d, want %d", tt.name, n.DroppedUpTo, tt.wantDroppedUpTo)
		}
		if err != nil && !reflect.DeepEqual(n, tt.before) {
			t.Errorf("%s: a refused request changed the record", tt.name)
		}
	}
}

func TestSubmitAfterTheStoreClockWasAhead(t *testing.T) {
	const now, day = 1_767_225_600_000, 24 * 3600_000
	for name, n := range map[string]Namespace{
		"dropped while ahead": {DroppedUpTo: now + day},
		"dropped afterwards":  {Requests: []Request{{Job: "b", ID: now + day, Outcome: Withdrawn, ClosedAt: now - day}}},
	} {
		for i, job := range []string{"x", "y"} {
			id := now + int64(i)
			if err := n.Submit(Request{Job: job, ID: id}, id); err != nil {
				t.Errorf("%s: Submit at time %d = %v, want no error", name, id, err)
			}
			if n.DroppedUpTo >= now {
				t.Errorf("%s: DroppedUpTo = %d at time %d, want it in the past", name, n.DroppedUpTo, id)
			}
		}
	}
}
