package promise_test

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/promise"
)

const document = "../../../docs/backends/protocol.md"

var update = flag.Bool("update", false, "copy the sentences of the promises into "+document)

var (
	// statementPattern matches a promise's anchor, its id and the first sentence after them.
	statementPattern = regexp.MustCompile(`(?m)<a id="(r-[a-z]+-[0-9]+)"></a>\*\*(R-[A-Z]+-[0-9]+):\*\* (.*?\.)( |$)`)
	anyIDPattern     = regexp.MustCompile(`\bR-[A-Z]+-[0-9]+\b`)
	formPattern      = regexp.MustCompile(`^R-[A-Z]+-([1-9][0-9]*)$`)
)

// chapters lists the document's chapters that state promises, with the kinds of backend that those
// promises may bind.
var chapters = map[string][]promise.Applies{
	"Rules for every backend": {promise.All},
	"Claim-only backends":     {promise.ClaimOnly},
	"Lease backends":          {promise.Lease},
	"The plugin process":      {promise.All},
	"Optional capabilities":   {promise.All, promise.Lease, promise.ClaimOnly},
}

// withSentences returns text with the anchor and the sentence of each promise taken from the code.
func withSentences(text string) string {
	return statementPattern.ReplaceAllStringFunc(text, func(statement string) string {
		m := statementPattern.FindStringSubmatch(statement)
		id, trailingSpace := m[2], m[4]
		p, ok := promise.Get(id)
		if !ok {
			return statement
		}
		return fmt.Sprintf(`<a id="%s"></a>**%s:** %s%s`, strings.ToLower(p.ID), p.ID, p.Sentence, trailingSpace)
	})
}

// differences returns one message for each mismatch between the document and list.
func differences(text string, list []promise.Promise) []string {
	var diffs []string
	diff := func(format string, args ...any) { diffs = append(diffs, fmt.Sprintf(format, args...)) }

	for _, id := range anyIDPattern.FindAllString(text, -1) {
		if !slices.ContainsFunc(list, func(p promise.Promise) bool { return p.ID == id }) {
			diff("%s is not in the code", id)
		}
	}

	for _, p := range list {
		stated := 0
		for chapter := range strings.SplitSeq(text, "\n## ") {
			title, _, _ := strings.Cut(chapter, "\n")
			for _, m := range statementPattern.FindAllStringSubmatch(chapter, -1) {
				anchor, id := m[1], m[2]
				sentence := m[3]
				if id != p.ID {
					continue
				}

				stated++
				switch {
				case anchor != strings.ToLower(p.ID):
					diff("%s has the anchor %s; run this test with -update", p.ID, anchor)
				case sentence != p.Sentence:
					diff("%s reads %q in the document and %q in the code; run this test with -update", p.ID, sentence, p.Sentence)
				case !slices.Contains(chapters[title], p.Applies):
					diff("%s is in the chapter %q, which is for another kind of backend", p.ID, title)
				}
			}
		}

		if stated != 1 {
			diff("%s is stated %d times; want once", p.ID, stated)
		}
	}
	return diffs
}

func TestDocumentHoldsEveryPromise(t *testing.T) {
	data, err := os.ReadFile(document)
	if err != nil {
		t.Fatal(err)
	}

	text := string(data)
	if *update {
		text = withSentences(text)
		if err := os.WriteFile(document, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}

	for _, d := range differences(text, promise.List()) {
		t.Errorf("%s: %s", document, d)
	}
}

func TestDifferences(t *testing.T) {
	list := []promise.Promise{{ID: "R-A-1", Sentence: "One.", Applies: promise.All}, {ID: "R-A-2", Sentence: "Two.", Applies: promise.Lease}}
	const (
		one = "\n## Rules for every backend\n\n- <a id=\"r-a-1\"></a>**R-A-1:** One. Why.\n"
		two = "\n## Lease backends\n\n<a id=\"r-a-2\"></a>**R-A-2:** Two.\n"
	)
	tests := []struct{ name, text, want string }{
		{"matching", "See R-A-2.\n" + one + two, ""},
		{"missing", one, "R-A-2 is stated 0 times"},
		{"stated twice", one + two + two, "R-A-2 is stated 2 times"},
		{"different sentence", one + strings.Replace(two, "Two.", "Too.", 1), `reads "Too."`},
		{"different anchor", one + strings.Replace(two, "r-a-2", "r-a-3", 1), "has the anchor r-a-3"},
		{"different backend kind", one + strings.Replace(two, "Lease backends", "Claim-only backends", 1), "another kind of backend"},
		{"unknown id", one + two + "R-A-3", "R-A-3 is not in the code"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := strings.Join(differences(tt.text, list), "; ")
			if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
				t.Errorf("differences = %q, want one with %q", got, tt.want)
			}
		})
	}
}

func TestListIsWellFormed(t *testing.T) {
	next := map[string]int{}
	for _, p := range promise.List() {
		m := formPattern.FindStringSubmatch(p.ID)
		if m == nil {
			t.Errorf("id %q does not have the form R-FAMILY-n", p.ID)
			continue
		}

		family := strings.TrimSuffix(p.ID, m[1])
		next[family]++
		if want := fmt.Sprint(next[family]); m[1] != want {
			t.Errorf("%s is out of sequence; want number %s in its family", p.ID, want)
		}

		if !strings.HasSuffix(p.Sentence, ".") || strings.Contains(p.Sentence, ". ") || strings.ContainsAny(p.Sentence, "\n`*_") {
			t.Errorf("%s: %q must be one sentence of plain text that ends with a full stop", p.ID, p.Sentence)
		}
	}
}

func TestGet(t *testing.T) {
	for _, want := range promise.List() {
		if got, ok := promise.Get(want.ID); !ok || got != want {
			t.Errorf("Get(%q) = %v, %v", want.ID, got, ok)
		}
	}
	if got, ok := promise.Get("R-NONE-1"); ok {
		t.Errorf("Get of an unknown id = %v", got)
	}
}

func ExampleGet() {
	p, ok := promise.Get("R-LEASE-5")
	fmt.Println(ok, p.Sentence)
	// Output: true A heartbeat never shortens a lease.
}
