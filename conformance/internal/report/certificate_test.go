package report

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/verdict"
)

// A certificate survives a round trip through its file.
func TestCertificateRoundTrip(t *testing.T) {
	dir := t.TempDir()
	r := sample()
	if err := r.Write(dir); err != nil {
		t.Fatal(err)
	}

	got, err := ReadCertificate(filepath.Join(dir, JSONFile))
	if err != nil {
		t.Fatal(err)
	}
	if want := r.Certificate(); !reflect.DeepEqual(got, want) {
		t.Errorf("read %+v\nwant %+v", got, want)
	}
	if want := len(neverCovered) + 2; len(got.NotCovered) != want { // one skipped and one disabled check
		t.Errorf("NotCovered = %q, want %d entries", got.NotCovered, want)
	}
}

func TestInvalidCertificatesAreRejected(t *testing.T) {
	for text, want := range map[string]string{
		"":                "not a conformance certificate",
		"{}":              `the field "report" is missing`,
		`{"report": 2}`:   "has layout 2",
		`{"report": "x"}`: "not a conformance certificate",
	} {
		if _, err := parseCertificate([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20q: got %v; want %q", text, err, want)
		}
	}

	if _, err := ReadCertificate(filepath.Join(t.TempDir(), "none")); !os.IsNotExist(err) {
		t.Errorf("reading a missing file returned %v; want a not-exist error", err)
	}
}

// The suite hash depends on the checks and their descriptions, but not on their order.
func TestSuiteHash(t *testing.T) {
	r := sample().Results
	first := suiteOf(r).Suite

	r[0], r[1] = r[1], r[0]
	if got := suiteOf(r).Suite; got != first {
		t.Error("the hash depends on the order of the checks")
	}

	r[0].Check.Says += "!"
	if got := suiteOf(r).Suite; got == first {
		t.Error("the hash does not depend on the description of a check")
	}
}

// The page shows failures with their text escaped, and loads no external resources.
func TestHTML(t *testing.T) {
	r := sample()
	got, err := r.HTML()
	if err != nil {
		t.Fatal(err)
	}

	for _, want := range []string{
		"FAIL", "claim/bad", "two &#34;won&#34;", "&lt;at once&gt;", "Of all claims of one attempt", "&lt;many&gt;",
		"-run 'claim/bad$' -seed 9223372036854775809",
		"the plugin declares no history", "Toy 3", "power",
		"<td>forever</td>",
	} {
		if !bytes.Contains(got, []byte(strings.ReplaceAll(want, "'", "&#39;"))) && !bytes.Contains(got, []byte(want)) {
			t.Errorf("the page lacks %q", want)
		}
	}
	for _, bad := range []string{"http://", "https://", "<script", "@import", "<at once>"} {
		if bytes.Contains(got, []byte(bad)) {
			t.Errorf("the page must not contain %q", bad)
		}
	}
}

func TestCompare(t *testing.T) {
	other := sample().Certificate()
	other.Subject.Plugin = "pipe|plugin"
	other.Checks = other.Checks[:2]

	var b bytes.Buffer
	if err := Compare(&b, []Certificate{sample().Certificate(), other}); err != nil {
		t.Fatal(err)
	}
	golden(t, "compare.md", b.Bytes())
}

func TestEveryFormatShowsWhatWasOnlyDeclared(t *testing.T) {
	r := reportOf(t, leaseStore, results{"memory/age": rememberedFor(3 * time.Second)})
	r.Verdict.Inapplicable = []verdict.Declaration{{Checks: []string{"clock/*"}, Reason: "it reads no clock"}}

	page, errPage := r.HTML()
	stored, errStored := r.JSON()
	var compared bytes.Buffer
	if err := errors.Join(errPage, errStored, Compare(&compared, []Certificate{r.Certificate()})); err != nil {
		t.Fatal(err)
	}

	for _, tc := range []struct{ text, memory string }{
		{r.Table(), "remembered for 3s"}, {string(page), "remembered for 3s"}, {compared.String(), "remembered for 3s"},
		{string(stored), `"memoryObservedSeconds": 3`},
	} {
		if !strings.Contains(tc.text, tc.memory) || !strings.Contains(tc.text, "it reads no clock") {
			t.Errorf("want %q and the declared reason in:\n%s", tc.memory, tc.text)
		}
	}
}
