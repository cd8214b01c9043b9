package promise_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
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

// differences returns one message for each mismatch between the document and list, or mergedInto.
func differences(text string, list []promise.Promise, mergedInto map[string]string) []string {
	var diffs []string
	diff := func(format string, args ...any) { diffs = append(diffs, fmt.Sprintf(format, args...)) }

	for _, id := range anyIDPattern.FindAllString(text, -1) {
		if mergedInto[id] == "" && !slices.ContainsFunc(list, func(p promise.Promise) bool { return p.ID == id }) {
			diff("%s is not in the code", id)
		}
	}

	for id, into := range mergedInto {
		_, rest, _ := strings.Cut(text, `<a id="`+strings.ToLower(id)+`"></a>`)
		line, _, _ := strings.Cut(rest, "\n")
		if !strings.Contains(line, "**"+into+":**") {
			diff("%s has no anchor at %s, which includes it", id, into)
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

	for _, d := range differences(text, promise.List(), promise.MergedInto) {
		t.Errorf("%s: %s", document, d)
	}
}

func TestDifferences(t *testing.T) {
	list := []promise.Promise{{ID: "R-A-1", Sentence: "One.", Applies: promise.All}, {ID: "R-A-2", Sentence: "Two.", Applies: promise.Lease}}
	const (
		one = "\n## Rules for every backend\n\n- <a id=\"r-b-1\"></a><a id=\"r-a-1\"></a>**R-A-1:** One. Why.\n"
		two = "\n## Lease backends\n\n<a id=\"r-a-2\"></a>**R-A-2:** Two.\n"
	)
	tests := []struct{ name, text, want string }{
		{"matching", "See R-A-2 and R-B-1.\n" + one + two, ""},
		{"missing", one, "R-A-2 is stated 0 times"},
		{"stated twice", one + two + two, "R-A-2 is stated 2 times"},
		{"different sentence", one + strings.Replace(two, "Two.", "Too.", 1), `reads "Too."`},
		{"different anchor", one + strings.Replace(two, "r-a-2", "r-a-3", 1), "has the anchor r-a-3"},
		{"different backend kind", one + strings.Replace(two, "Lease backends", "Claim-only backends", 1), "another kind of backend"},
		{"unknown id", one + two + "R-A-3", "R-A-3 is not in the code"},
		{"merged id without an anchor", strings.Replace(one, "r-b-1", "", 1) + two, "R-B-1 has no anchor at R-A-1"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := strings.Join(differences(tt.text, list, map[string]string{"R-B-1": "R-A-1"}), "; ")
			if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
				t.Errorf("differences = %q, want one with %q", got, tt.want)
			}
		})
	}
}

// A gap in a family's numbers would be an id that stored certificates may cite, and that Get does not know.
func TestNumbersAreConsecutive(t *testing.T) {
	ids := slices.Collect(maps.Keys(promise.MergedInto))
	for _, p := range promise.List() {
		ids = append(ids, p.ID)
	}

	numbers := map[string][]int{} // by family
	for _, id := range ids {
		m := formPattern.FindStringSubmatch(id)
		if m == nil {
			t.Fatalf("id %q does not have the form R-FAMILY-n", id)
		}
		family := strings.TrimSuffix(id, m[1])
		n, _ := strconv.Atoi(m[1])
		numbers[family] = append(numbers[family], n)
	}

	for family, all := range numbers {
		slices.Sort(all)
		for i, n := range all {
			if n != i+1 {
				t.Errorf("%s has the numbers %v; want each from 1, once", family, all)
				break
			}
		}
	}
}

func TestSentencesAreWellFormed(t *testing.T) {
	for _, p := range promise.List() {
		if !strings.HasSuffix(p.Sentence, ".") || strings.Contains(p.Sentence, ". ") || strings.ContainsAny(p.Sentence, "\n`*_") {
			t.Errorf("%s: %q must be one sentence of plain text that ends with a full stop", p.ID, p.Sentence)
		}
	}
}

func TestCitedResolvesMergedIDs(t *testing.T) {
	var got []string
	for _, p := range promise.Cited("R-FINISH-5", "R-NONE-1", "R-CLAIM-1", "R-CLAIM-4") {
		got = append(got, p.ID)
	}
	if want := []string{"R-CLAIM-4", "R-CLAIM-1"}; !slices.Equal(got, want) {
		t.Errorf("Cited = %v, want %v", got, want)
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
