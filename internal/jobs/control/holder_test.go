package control

import (
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/anarchon-go/anarchon/core/store"
)

const (
	repeatedSlot   = 1_798_747_200_000
	repeatedSuffix = " (repeats slot 2026-12-31T20:00:00Z)"
)

func TestParseHolder(t *testing.T) {
	requested := func(requester string, repeats int64) Holder {
		return Holder{Instance: "web-1", HasRequester: true, Requester: requester, Repeats: repeats}
	}

	for name, want := range map[string]Holder{
		"":                    {},
		"web-1":               {Instance: "web-1"},
		"web-1, asked":        {Instance: "web-1, asked"},
		"web-1, asked by ":    requested("", 0),
		"web-1, asked by kim": requested("kim", 0),

		"web-1, asked by kim: a, asked by b":      requested("kim: a, asked by b", 0),
		"web-1, asked by kim (repeats slot noon)": requested("kim (repeats slot noon)", 0),

		"web-1, asked by " + repeatedSuffix:                     requested("", repeatedSlot),
		"web-1, asked by retry 2" + repeatedSuffix:              requested("retry 2", repeatedSlot),
		"web-1, asked by kim" + repeatedSuffix + "!":            requested("kim"+repeatedSuffix+"!", 0),
		"web-1, asked by kim" + repeatedSuffix + repeatedSuffix: requested("kim"+repeatedSuffix, repeatedSlot),
	} {
		if got := ParseHolder(name); got != want {
			t.Errorf("ParseHolder(%q) = %+v, want %+v", name, got, want)
		}
	}
}

// The names are spelled out, because other versions read them from the store.
func TestFormatHolder(t *testing.T) {
	const prefix = "a, asked by "
	const room = store.MaxNameBytes - len(prefix)
	long := strings.Repeat("x", store.MaxNameBytes)
	longestWithSlot := long[:store.MaxNameBytes-len(AskedBy)-len(repeatedSuffix)]

	for name, c := range map[string]struct {
		instance, requester string
		repeats             int64
		want                string
	}{
		"manual run":             {"a", "kim: empty report", 0, prefix + "kim: empty report"},
		"re-run":                 {"a", "kim", repeatedSlot, prefix + "kim" + repeatedSuffix},
		"milliseconds":           {"a", "kim", repeatedSlot + 120, prefix + "kim (repeats slot 2026-12-31T20:00:00.12Z)"},
		"long requester":         {"a", long, 0, prefix + long[:room]},
		"long requester, re-run": {"a", long, repeatedSlot, prefix + long[:room-len(repeatedSuffix)] + repeatedSuffix},
		"character at the limit": {"a", long[:room-1] + "é", 0, prefix + long[:room-1]},
		"reason like a suffix":   {"a", "kim: see" + repeatedSuffix, 0, prefix + "kim: see (repeats slot 2026-12-31T20:00:00Z"},
		"room only for the slot": {longestWithSlot, "kim", repeatedSlot, longestWithSlot + ", asked by " + repeatedSuffix},
		"no room for the slot":   {longestWithSlot + "x", "kim", repeatedSlot, longestWithSlot + "x, asked by kim"},
		"longest instance":       {long, "kim", repeatedSlot, long},
	} {
		if got := FormatHolder(c.instance, c.requester, c.repeats); got != c.want {
			t.Errorf("%s: FormatHolder = %q, want %q", name, got, c.want)
		}
	}
}

func TestHolderRoundTrip(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	randomText := func(maxParts int, parts ...string) string {
		var text strings.Builder
		for range 1 + random.IntN(maxParts) {
			text.WriteString(parts[random.IntN(len(parts))])
		}
		return text.String()
	}

	for range 5000 {
		instance := randomText(store.MaxNameBytes/utf8.UTFMax, "a", "😀", "web-", "eu, ")
		requester := randomText(20, "kim", ": ", "日本", ")", AskedBy, rerunPrefix, repeatedSuffix)
		repeats := random.Int64N(2) * random.Int64N(store.MaxSlot)
		checkRoundTrip(t, instance, requester, repeats)
	}
}

func FuzzHolder(f *testing.F) {
	f.Add("web-1", "kim: empty report", int64(0))
	f.Add("web-1", "retry 1", int64(repeatedSlot))
	f.Add("web-1", "kim"+repeatedSuffix, int64(0))
	f.Add(strings.Repeat("é", 100), strings.Repeat("日", 100), int64(store.MaxSlot))

	f.Fuzz(func(t *testing.T, instance, requester string, repeats int64) {
		// A store can return any text.
		stored := instance + requester
		if got := ParseHolder(stored); !strings.HasPrefix(stored, got.Instance) {
			t.Fatalf("ParseHolder(%q).Instance = %q, want a prefix of the name", stored, got.Instance)
		}

		isValid := store.CheckName("instance", instance) == nil && utf8.ValidString(requester)
		isSlot := repeats >= store.MinSlot && repeats <= store.MaxSlot
		isAmbiguous := strings.Contains(instance+" ", AskedBy)
		if isValid && isSlot && !isAmbiguous {
			checkRoundTrip(t, instance, requester, repeats)
		}
	})
}

// checkRoundTrip checks that a formatted name is valid, and that ParseHolder recovers the parts that fit.
func checkRoundTrip(t *testing.T, instance, requester string, repeats int64) {
	t.Helper()
	name := FormatHolder(instance, requester, repeats)
	if err := store.CheckName("instance", name); err != nil {
		t.Fatal(err)
	}

	room := store.MaxNameBytes - len(instance) - len(AskedBy)
	if room < 0 {
		return // AskedBy is truncated, so the name cannot be split
	}
	if room < len(RerunSuffix(repeats)) {
		repeats = 0
	}
	if repeats != 0 {
		room -= len(RerunSuffix(repeats))
	}

	got := ParseHolder(name)
	if got.Instance != instance {
		t.Fatalf("%q: Instance = %q, want %q", name, got.Instance, instance)
	}
	if !got.HasRequester {
		t.Fatalf("%q: HasRequester = false, want true", name)
	}
	if got.Repeats != repeats {
		t.Fatalf("%q: Repeats = %d, want %d", name, got.Repeats, repeats)
	}
	if !strings.HasPrefix(requester, got.Requester) {
		t.Fatalf("%q: Requester = %q, want a prefix of %q", name, got.Requester, requester)
	}

	staysWhole := len(requester) <= room && !strings.Contains(AskedBy+requester, rerunPrefix)
	if staysWhole && got.Requester != requester {
		t.Fatalf("%q: Requester = %q, want %q", name, got.Requester, requester)
	}
}

func TestTruncate(t *testing.T) {
	for _, tt := range []struct {
		text string
		n    int
		want string
	}{
		{"", 3, ""}, {"abc", 3, "abc"}, {"abcd", 3, "abc"}, {"aé", 2, "a"}, {"aé", 3, "aé"}, {"🌙", 3, ""}, {"🌙x", 4, "🌙"}, {"abc", 0, ""},
	} {
		if got := Truncate(tt.text, tt.n); got != tt.want {
			t.Errorf("Truncate(%q, %d) is %q, want %q", tt.text, tt.n, got, tt.want)
		}
	}
}
