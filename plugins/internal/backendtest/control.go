package backendtest

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// controlKeys and controlValues contain text that an encoding, a collation, a pattern or quoting
// could alter.
var (
	controlKeys = []string{
		"\x00", "a", "A", "a ", "a\x00", "a\x00b", "a%", "a_", "ab", "a\U0010ffff", "b", `'"\x41,{}`, "NULL", "\u00e9", "e\u0301",
		strings.Repeat("k", store.MaxControlKey),
	}
	controlValues = []string{
		"0",
		` {"b": 1.0, "b": "\u0000"} `,
		"\"\uffff\U0010ffff'\\\\\"",
		`"` + strings.Repeat("v", store.MaxControlValue-2) + `"`,
	}
)

// CompareControlWithModel sends the same calls to c and to the reference model, and compares the
// responses. The namespace of c must have no records.
func CompareControlWithModel(t *testing.T, c store.Controller) {
	t.Helper()
	reference := model.New(model.Options{})
	random := rand.New(rand.NewPCG(1, 2))

	for round := range len(controlKeys) {
		var put store.PutControlRequest
		for _, i := range random.Perm(len(controlKeys))[:1+round] {
			put.Records = append(put.Records, store.ControlRecord{
				Key:     controlKeys[i],
				Value:   controlValues[random.IntN(len(controlValues))],
				Version: random.Int64N(3),
			})
		}

		want, _ := reference.PutControl(t.Context(), put)
		got, err := c.PutControl(t.Context(), put)
		switch {
		case err != nil:
			t.Fatalf("round %d: PutControl: %v", round, err)
		case got.Now == 0:
			t.Fatalf("round %d: PutControl: Now = 0, want the store's clock", round)
		case !slices.Equal(got.Written, want.Written):
			t.Fatalf("round %d: PutControl: Written = %v, want %v", round, got.Written, want.Written)
		}

		for _, q := range []store.GetControlRequest{
			{Keys: slices.Concat(controlKeys[round:], controlKeys[round:])},
			{Limit: 1 + round},
			{Prefix: controlKeys[round], Limit: 2},
		} {
			if got, want := readControl(t, c, q), readControl(t, reference, q); !slices.Equal(got, want) {
				t.Fatalf("round %d: GetControl(%+v) = %.30v; want %.30v", round, q, got, want)
			}
		}
	}
}

// readControl returns the records of all pages, sorted by key.
func readControl(t *testing.T, c store.Controller, q store.GetControlRequest) (all []store.ControlRecord) {
	t.Helper()
	for {
		a, err := c.GetControl(t.Context(), q)
		switch {
		case err != nil:
			t.Fatalf("GetControl(%+v): %v", q, err)
		case a.Now == 0:
			t.Fatalf("GetControl(%+v): Now = 0, want the store's clock", q)
		case len(q.Keys) == 0 && len(a.Records) > q.Limit:
			t.Fatalf("GetControl(%+v) returned %d records, want at most %d", q, len(a.Records), q.Limit)
		case a.Next != "" && a.Next == q.Page:
			t.Fatalf("GetControl(%+v): Next = %q, want another page than the requested one", q, a.Next)
		}

		all = append(all, a.Records...)
		q.Page = a.Next
		if q.Page == "" {
			slices.SortFunc(all, func(a, b store.ControlRecord) int { return strings.Compare(a.Key, b.Key) })
			return all
		}
	}
}

// CreateControl writes a record that must not exist yet.
func CreateControl(t *testing.T, c store.Controller, key string) {
	t.Helper()
	a, err := c.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{{Key: key, Value: "{}"}}})
	if err != nil || !a.Written[0] {
		t.Fatalf("create control record %q: %v, %v", key, a, err)
	}
}

// ExpectControl checks the version of a record, both by key and in a listing. Version 0 means that the
// record must not exist.
func ExpectControl(t *testing.T, c store.Controller, key string, version int64) {
	t.Helper()
	for _, q := range []store.GetControlRequest{{Keys: []string{key}}, {Prefix: key, Limit: 1}} {
		var got int64
		if all := readControl(t, c, q); len(all) > 0 && all[0].Key == key {
			got = all[0].Version
		}
		if got != version {
			t.Errorf("GetControl(%+v) returned version %d; want %d", q, got, version)
		}
	}
}
