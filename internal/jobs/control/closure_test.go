package control

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestClosuresAreBounded(t *testing.T) {
	for name, c := range map[string]struct {
		who, why string
		minKept  int
	}{
		"ordinary": {who: "kim@web-1", why: "one address bounced", minKept: 50},
		"longest":  {who: strings.Repeat("<", store.MaxNameBytes), why: strings.Repeat("<", store.MaxWhy), minKept: 1}, // JSON escapes <
	} {
		var all Closures
		var slot int64 = 1_800_000_000_000
		for range 100 {
			slot++
			all.Add(Closure{First: slot, Last: slot, At: slot, Who: c.who, Why: c.why}, 0)
		}

		if encoded, _ := json.Marshal(all); len(encoded) > maxClosureBytes {
			t.Errorf("%s: the closures have %d bytes, want at most %d", name, len(encoded), maxClosureBytes)
		}
		if len(all) < c.minKept {
			t.Errorf("%s: %d closures are kept, want at least %d", name, len(all), c.minKept)
		}
		if all.Find(slot, 0) == nil {
			t.Errorf("%s: the newest closure was dropped", name)
		}
	}
}

func TestClosureCoversOnlyWhatHadHappened(t *testing.T) {
	all := Closures{{First: 10, Last: 20, At: 25}}
	for _, c := range []struct {
		slot, endedAt int64
		want          bool
	}{{9, 0, false}, {10, 25, true}, {20, 0, true}, {21, 0, false}, {15, 26, false}} {
		if got := all.Find(c.slot, c.endedAt) != nil; got != c.want {
			t.Errorf("slot %d, ended at %d: closed = %t, want %t", c.slot, c.endedAt, got, c.want)
		}
	}
}

func TestStoredClosureCoversItsRepeatedSlots(t *testing.T) {
	var all Closures
	if err := json.Unmarshal([]byte(`[{"first":20,"last":20,"repeated":[10],"at":25,"who":"kim"}]`), &all); err != nil {
		t.Fatal(err)
	}

	if all.Find(10, 0) == nil {
		t.Error("the repeated slot is not closed")
	}
}
