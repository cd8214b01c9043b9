package control

import (
	"errors"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// newerNamespace is a record of a later version, with the unknown fields a, b, c and d.
const newerNamespace = `{"pause":{"from":1,"until":2,"by":"kim","a":1},` +
	`"requests":[{"job":"j","id":3,"who":"kim","expires":4,"b":[2]}],` +
	`"cancellations":[{"job":"j","slot":5,"who":"kim","at":6,"c":{"x":9007199254740993}}],"d":"4"}`

func TestWritePreservesUnknownFields(t *testing.T) {
	v, err := Decode[Namespace](store.ControlRecord{Key: NamespaceKey, Value: newerNamespace, Version: 7})
	if err != nil {
		t.Fatal(err)
	}

	v.Value.Pause.By = ""
	want := store.ControlRecord{Key: NamespaceKey, Value: strings.Replace(newerNamespace, `"by":"kim",`, "", 1), Version: 7}
	if got := v.Encode(NamespaceKey); got != want {
		t.Errorf("Encode = %+v; want %+v", got, want)
	}
}

func TestDamagedRecords(t *testing.T) {
	var s Snapshot
	damaged := store.ControlRecord{Key: JobKey("j"), Value: `{"forgottenAt":1,"pauses":2}`, Version: 3}
	if err := s.Add(store.GetControlAnswer{Records: []store.ControlRecord{damaged}}); err != nil {
		t.Fatal(err)
	}
	if j := s.Jobs["j"]; j.Version != 3 || j.Value.ForgottenAt != 0 {
		t.Errorf("a damaged job record is read as %+v; want version 3 and the zero value", j)
	}

	err := s.Add(store.GetControlAnswer{Records: []store.ControlRecord{{Key: NamespaceKey, Value: `[]`, Version: 1}}})
	if !errors.As(err, new(*DamagedError)) {
		t.Errorf("a damaged namespace record gives %v; want a DamagedError", err)
	}
}

func FuzzDecodeNamespace(f *testing.F) {
	f.Add(newerNamespace)
	f.Add(`{"x":null}`)
	f.Fuzz(func(t *testing.T, value string) {
		v, err := Decode[Namespace](store.ControlRecord{Value: value, Version: 1})
		if err != nil {
			return
		}
		if _, err := Decode[Namespace](v.Encode(NamespaceKey)); err != nil {
			t.Errorf("the encoding of %q cannot be decoded: %v", value, err)
		}
	})
}
