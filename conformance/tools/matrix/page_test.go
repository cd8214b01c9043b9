package main

import (
	"os"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/conformance/internal/promise"
)

func TestPageListsEveryCheck(t *testing.T) {
	text := page()
	for _, c := range checks.All() {
		if !strings.Contains(text, "\n| `"+c.ID+"`: ") {
			t.Errorf("the page has no row for the check %s", c.ID)
		}
	}
}

// The page is not committed, so the test of the manual's links does not read it.
func TestPageLinksEveryPromise(t *testing.T) {
	protocol, err := os.ReadFile("../../../docs/backends/protocol.md")
	if err != nil {
		t.Fatal(err)
	}

	text := page()
	for _, p := range promise.List() {
		anchor := strings.ToLower(p.ID)
		if !strings.Contains(text, "["+p.ID+"](../backends/protocol.md#"+anchor+")") {
			t.Errorf("the page has no link to %s", p.ID)
		}
		if !strings.Contains(string(protocol), `<a id="`+anchor+`">`) {
			t.Errorf("protocol.md has no anchor for %s", p.ID)
		}
	}
}

func TestPageMarksMutantsThatNeedACoveredWindow(t *testing.T) {
	c, _ := checks.Get("memory/age")
	for entry := range strings.SplitSeq(mutantsOf(c, mutants.List()), "<br>") {
		want := strings.HasPrefix(entry, "taken-window-half:")
		if got := strings.Contains(entry, needsCoveredWindow); got != want {
			t.Errorf("%q: marked = %t, want %t", entry, got, want)
		}
	}
}
