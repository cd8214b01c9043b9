package window

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestSampleHasSecondsInJSON(t *testing.T) {
	text, err := json.Marshal(Sample{Age: 2 * time.Second, AtLeast: 1500 * time.Millisecond, AtMost: 3 * time.Second, Verdict: store.VerdictWon})
	if err != nil {
		t.Fatal(err)
	}

	var got map[string]any
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}

	for field, want := range map[string]float64{
		"ageSeconds": 2, "atLeastSeconds": 1.5, "atMostSeconds": 3,
	} {
		if got[field] != want {
			t.Errorf("%s = %#v, want %v", field, got[field], want)
		}
	}
}
