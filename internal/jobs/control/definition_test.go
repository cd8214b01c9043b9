package control

import (
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// The stored definition has been in effect from the time since. An instance registers the schedule of
// want at the time now, which either keeps Since or restarts it.
func TestRegisterSetsSince(t *testing.T) {
	const since, now = 100, 200
	granted := func(schedule string, last store.Attempt) *store.JobState {
		return &store.JobState{Granted: true, Newest: 150, Schedule: schedule, Last: last}
	}
	for _, tt := range []struct {
		name         string
		stored, want Definition
		state        *store.JobState
	}{
		{"never ran", Definition{Schedule: "a"}, Definition{Schedule: "a", Since: since}, nil},
		{"another schedule", Definition{Schedule: "b"}, Definition{Schedule: "a", Since: now}, nil},
		{"another fingerprint", Definition{Schedule: "a", Fingerprint: "x"}, Definition{Schedule: "a", Since: since}, nil},
		{"another fingerprint without a text", Definition{Fingerprint: "x"}, Definition{Fingerprint: "y", Since: now}, nil},
		{"a later run", Definition{Schedule: "a"}, Definition{Schedule: "a", Since: since}, granted("a", store.Attempt{StartedAt: 150})},
		{"an earlier run of another schedule", Definition{Schedule: "a"}, Definition{Schedule: "a", Since: since}, granted("b", store.Attempt{StartedAt: 99})},
		{"a later run of another schedule", Definition{Schedule: "a"}, Definition{Schedule: "a", Since: now}, granted("b", store.Attempt{StartedAt: 100})},
		{"a later run without a record", Definition{Schedule: "a"}, Definition{Schedule: "a", Since: now}, granted("b", store.Attempt{})},
		{"a later manual run of another schedule", Definition{Schedule: "a"}, Definition{Schedule: "a", Since: now},
			granted("b", store.Attempt{StartedAt: 150, Attempt: 1, ByHand: true})},
		{"a tool's hand-over", Definition{Schedule: "a"}, Definition{Schedule: "a", Since: since},
			granted("b", store.Attempt{StartedAt: 150, Attempt: 1, ByHand: true, HandedOver: true})},
	} {
		tt.stored.Since = since
		j := Job{Definition: &tt.stored}
		j.Register(Definition{Schedule: tt.want.Schedule, Fingerprint: tt.want.Fingerprint}, tt.state, now)

		if j.Definition.Since != tt.want.Since {
			t.Errorf("%s: Since = %d; want %d", tt.name, j.Definition.Since, tt.want.Since)
		}
	}
}

func TestRegisterPreservesUnknownFields(t *testing.T) {
	for _, value := range []string{`{"definition":{"schedule":"a","newer":1}}`, `{"definition":{"schedule":"a"},"newer":1}`} {
		v, err := Decode[Job](store.ControlRecord{Value: value, Version: 1})
		if err != nil {
			t.Fatal(err)
		}
		if v.Value.Register(Definition{Schedule: "a"}, nil, 1) {
			t.Errorf("the unknown field of %s counts as a difference", value)
		}

		v.Value.Register(Definition{Schedule: "b"}, nil, 1)
		if got := v.Encode("").Value; !strings.Contains(got, `"newer":1`) {
			t.Errorf("%s became %s; want the unknown field", value, got)
		}
	}
}
