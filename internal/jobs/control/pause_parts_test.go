package control

import (
	"fmt"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestPauseOfAllShowsEveryOperator(t *testing.T) {
	const minute, forever = 60_000, store.Forever
	type request struct {
		now, until int64
		who, why   string
	}
	for name, c := range map[string]struct {
		requests  []request
		want      string
		wantUntil int64
	}{
		"three operators": {[]request{{1, forever, "kim", "db"}, {2, forever, "lee", "disks"}, {3, forever, "max", ""}},
			"paused by kim, all jobs: db (also by lee: disks; also by max)", forever},
		"a shorter pause": {[]request{{1, forever, "kim", "db"}, {2, minute, "lee", "disks"}},
			"paused by kim, all jobs: db (also by lee until 1970-01-01 00:01:00 UTC: disks)", forever},
		"a longer pause": {[]request{{1, minute, "kim", "db"}, {2, forever, "lee", "disks"}},
			"paused by lee, all jobs: disks (also by kim until 1970-01-01 00:01:00 UTC: db)", forever},
		"repeated and extended": {[]request{{1, minute, "kim", "db"}, {2, 3 * minute, "kim", "db"}, {3, minute, "kim", "db"}},
			"paused by kim, all jobs: db", 3 * minute},
		"a shared name": {[]request{{1, forever, "root", "db"}, {2, forever, "root", "disks"}},
			"paused by root, all jobs: db (also by root: disks)", forever},
		"an ended part": {[]request{{1, minute, "kim", "db"}, {2, forever, "lee", "disks"}, {minute, forever, "max", "dns"}},
			"paused by lee, all jobs: disks (also by max: dns)", forever},
		"an ended pause": {[]request{{1, minute, "kim", "db"}, {minute, forever, "lee", "disks"}},
			"paused by lee, all jobs: disks", forever},
	} {
		var n Namespace
		for _, r := range c.requests {
			n.StartPause(r.now, r.until, r.who+store.ForAll, r.why)
		}
		if got := n.Pause.ForNonExempt().String(); got != c.want {
			t.Errorf("%s: pause = %q, want %q", name, got, c.want)
		}
		if n.Pause.Until != c.wantUntil {
			t.Errorf("%s: Until = %d, want %d", name, n.Pause.Until, c.wantUntil)
		}
	}
}

func TestLongReasonsDisplaceNoOperator(t *testing.T) {
	var n Namespace
	for i := range maxPauseParts + 2 {
		who := fmt.Sprint("operator", i, strings.Repeat("n", 150))
		n.StartPause(1, int64(1000-i), who+store.ForAll, fmt.Sprint("reason", i, " ", strings.Repeat("é", 246)))

		mark := store.PauseRequest{Job: "j", Until: store.Forever, By: n.Pause.By, Why: n.Pause.Why}
		if err := mark.Validate(); err != nil {
			t.Fatalf("the mark for %d operators is invalid: %v", i+1, err)
		}
	}

	text := n.Pause.ForNonExempt().String()
	for i := range maxPauseParts {
		if !strings.Contains(text, fmt.Sprint("operator", i)) || !strings.Contains(text, fmt.Sprint("reason", i)) {
			t.Errorf("pause = %q, want the name and the reason of operator %d", text, i)
		}
	}
	if !strings.HasSuffix(text, "; also by others)") {
		t.Errorf("pause = %q, want it to mention the omitted operators", text)
	}
}

func TestStoredPauseKeepsOperatorsWithoutPart(t *testing.T) {
	const want = "paused by lee, all jobs: disks (also by kim until 1970-01-01 00:01:00 UTC: db)"
	decode := func(value string) Namespace {
		n, err := Decode[Namespace](store.ControlRecord{Key: NamespaceKey, Value: value, Version: 1})
		if err != nil {
			t.Fatal(err)
		}
		return n.Value
	}

	started := decode(`{"pause":{"from":1,"until":60000,"by":"kim, all jobs","why":"db"}}`)
	started.StartPause(2, 120_000, "lee"+store.ForAll, "disks")
	if got := started.Pause.ForNonExempt().String(); got != want {
		t.Errorf("started by 0.17: pause = %q, want %q", got, want)
	}

	extended := decode(`{"pause":{"from":1,"until":120000,"by":"lee, all jobs","why":"disks",` +
		`"parts":[{"by":"kim, all jobs","why":"db","until":60000}]}}`)
	if got := extended.Pause.ForNonExempt().String(); got != want {
		t.Errorf("extended by 0.17: pause = %q, want %q", got, want)
	}

	// A third operator must not shorten the extension.
	extended.StartPause(3, 90_000, "max"+store.ForAll, "dns")
	if got := extended.Pause.Until; got != 120_000 {
		t.Errorf("extended by 0.17 and then joined: Until = %d, want 120000", got)
	}
}
