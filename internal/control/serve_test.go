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
		name        string
		before      Namespace
		id          int64 // of the submitted request
		err         error
		requests    int // in the record afterwards
		droppedUpTo int64
	}{
		{"first", Namespace{}, now, nil, 1, 0},
		{"repeat", Namespace{Requests: []Request{open}}, 7, nil, 1, 0},
		{"another is open", Namespace{Requests: []Request{open}}, now, ErrRequestOpen, 1, 0},
		{"another has expired", Namespace{Requests: []Request{{Job: "job", ID: 7, Expires: now}}}, now, nil, 2, 0},
		{"dropped id", Namespace{DroppedUpTo: 7}, 7, ErrRequestTooOld, 0, 7},
		{"id in the future", Namespace{}, 2 * now, store.ErrInvalid, 0, 0},
		{"ended long ago", Namespace{Requests: many(3, Request{Outcome: Started, EndedAt: 1})}, now, nil, 1, 3},
		{"still running", Namespace{Requests: many(3, Request{Outcome: Started, ClosedAt: 1})}, now, nil, 4, 0},
		{"full of ended runs", Namespace{Requests: many(100, Request{Outcome: Started, EndedAt: now})}, now, nil, 100, 1},
		{"full of running re-runs", Namespace{Requests: many(100, Request{Outcome: Started, ClosedAt: now, Rerun: 1})}, now, ErrRecordFull, 100, 0},
		{"too large", Namespace{Requests: many(60, Request{Expires: now + 1, Why: strings.Repeat("x", 500)})}, now, ErrRecordFull, 60, 0},
	} {
		n := tt.before.Clone()
		err := n.Submit(Request{Job: "job", ID: tt.id}, now)
		if !errors.Is(err, tt.err) {
			t.Errorf("%s: Submit = %v, want %v", tt.name, err, tt.err)
		}
		if len(n.Requests) != tt.requests {
			t.Errorf("%s: %d requests, want %d", tt.name, len(n.Requests), tt.requests)
		}
		if n.DroppedUpTo != tt.droppedUpTo {
			t.Errorf("%s: DroppedUpTo = %d, want %d", tt.name, n.DroppedUpTo, tt.droppedUpTo)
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
