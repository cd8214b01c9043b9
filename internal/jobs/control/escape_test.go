package control

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestHolderKeepsItsMeaningWithAnyText(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	parts := []string{
		"web", "r", "retry", " 2", "retry 2", ": ", ",", ")", "日本", strings.Repeat("x", 60), AskedBy, rerunPrefix, repeatedSuffix,
	}
	randomText := func() string {
		var text strings.Builder
		for range 1 + random.IntN(6) {
			text.WriteString(parts[random.IntN(len(parts))])
		}
		return Truncate(text.String(), store.MaxNameBytes)
	}

	originals := map[string]string{}
	for range 20_000 {
		name := randomText()
		instance := EscapeInstance(name)
		if other, ok := originals[instance]; ok && other != name {
			t.Fatalf("%q and %q are both stored as %q", name, other, instance)
		}
		originals[instance] = name

		if got := ParseHolder(instance); got != (Holder{Instance: instance}) {
			t.Fatalf("the scheduled run of %q reads as %+v", name, got)
		}

		slot := repeatedSlot + random.Int64N(2)
		n := 1 + random.IntN(maxRetries-1)
		retry := FormatHolder(instance, RetryRequester(n), slot)
		if got := RetryNumber(slot+int64(n), retry); got != n {
			t.Fatalf("RetryNumber of %q = %d, want %d", retry, got, n)
		}

		repeats := random.Int64N(2) * slot
		manual := FormatManualHolder(instance, randomText(), strings.Repeat(randomText(), random.IntN(2)), repeats)
		if err := store.CheckName("instance", manual); err != nil {
			t.Fatal(err)
		}
		got := ParseHolder(manual)
		if got.Instance != instance {
			t.Fatalf("%q: Instance = %q, want %q", manual, got.Instance, instance)
		}
		if got.Repeats != repeats {
			t.Fatalf("%q: Repeats = %d, want %d", manual, got.Repeats, repeats)
		}
		if MayBeRetryRequester(got.Requester) || RetryNumber(slot+2, manual) != 0 {
			t.Fatalf("the manual run %q reads as a retry", manual)
		}
	}
}

func TestOrdinaryNamesAreUnchanged(t *testing.T) {
	for _, instance := range []string{"web-1", "eu, web (blue)", strings.Repeat("x", 139)} {
		if got := EscapeInstance(instance); got != instance {
			t.Errorf("EscapeInstance(%q) = %q, want it unchanged", instance, got)
		}
	}

	const want = "a, asked by retry bot: late, asked by lee"
	if got := FormatManualHolder("a", "retry bot", "late, asked by lee", 0); got != want {
		t.Errorf("FormatManualHolder = %q, want %q", got, want)
	}
}
