package natsstore

import (
	"regexp"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

var nastyNames = []string{
	"a", "A", " ", "a ", ".", "..", "a.b", "*", ">", "a.>", "$JS", "=", "=2E", "=2e", "a=", "/", "a/b", "-", "_", "a_b", "a-b",
	"\x00", "a\x00b", "\t\r\n", "é", "e\u0301", "😀", "日本", "\ufeff", "%2E", "=probe", "INFO", "newest",
	strings.Repeat("x", store.MaxNameBytes), strings.Repeat("x", store.MaxNameBytes-1), strings.Repeat(".", store.MaxNameBytes),
	strings.Repeat("😀", store.MaxNameBytes/4), strings.Repeat("X", store.MaxNameBytes),
}

var (
	tokenChars = regexp.MustCompile(`^[A-Za-z0-9_/=-]+$`)
	// Upper-case letters may appear only in the hexadecimal digits of an escape.
	assetChars = regexp.MustCompile(`^([a-z0-9-]|=[0-9A-F]{2}|=sha256)+$`)
)

func TestEscapedNamesAreDistinct(t *testing.T) {
	subjects := map[string]string{}
	streams := map[string]string{}
	for _, name := range nastyNames {
		l := newLayout("p", "s", name)
		subject := l.slotSubject(77, name, -5)
		if was, twice := subjects[subject]; twice {
			t.Errorf("%q and %q have the subject %q", was, name, subject)
		}
		subjects[subject] = name
		if !tokenChars.MatchString(subjectToken(name)) {
			t.Errorf("subjectToken(%q) = %q", name, subjectToken(name))
		}

		if was, twice := streams[l.claims]; twice {
			t.Errorf("namespaces %q and %q have the stream %q", was, name, l.claims)
		}
		streams[l.claims] = name
		if !assetChars.MatchString(streamNamePart(name)) || len(l.history) > 255 {
			t.Errorf("streamNamePart(%.40q) = %q, stream %q", name, streamNamePart(name), l.history)
		}

		if e, slot, ok := parseSubject(subject); !ok || slot != -5 || e != 77 {
			t.Errorf("parseSubject(%q) = %v, %d, %v", subject, e, slot, ok)
		}
		if job, ok := l.jobOf(subject); !ok || job != name {
			t.Errorf("jobOf(%q) = %q, %v", subject, job, ok)
		}
		if e, ok := l.parseEraFilter(l.eraFilter(77)); !ok || e != 77 {
			t.Errorf("parseEraFilter(%q) = %v, %v", l.eraFilter(77), e, ok)
		}
		if subject == l.probeSubject(77) {
			t.Errorf("job %q has the subject of the probe", name)
		}
	}
}

func TestLayout(t *testing.T) {
	got := newLayout("anarchon", "svc.jobs", "Billing 2")
	want := layout{
		claims:  "anarchon_=42illing=202_claims",
		history: "anarchon_=42illing=202_history",
		lease:   "anarchon_=42illing=202_lease",
		root:    "svc.jobs.Billing=202.",
	}
	if got != want {
		t.Errorf("got %+v\nwant %+v", got, want)
	}

	s := got.slotSubject(1796064537798, "invoices/nightly.v2", noon)
	if want := "svc.jobs.Billing=202.1796064537798.invoices/nightly=2Ev2.1790000000000"; s != want {
		t.Errorf("slot: %q; want %q", s, want)
	}
}

// TestPrefixIsNoNamespace checks that the boundary between prefix and namespace in a stream name is
// unambiguous.
func TestPrefixIsNoNamespace(t *testing.T) {
	if a, b := newLayout("a_b", "s", "c"), newLayout("a", "s", "b_c"); a.claims == b.claims {
		t.Errorf("both are %q", a.claims)
	}
}

func FuzzToken(f *testing.F) {
	for i, name := range nastyNames {
		f.Add(name, nastyNames[(i+1)%len(nastyNames)])
	}
	f.Fuzz(func(t *testing.T, a, b string) {
		for _, spelled := range []func(string) string{subjectToken, streamNamePart} {
			if (spelled(a) == spelled(b)) != (a == b) {
				t.Errorf("%q and %q are escaped as %q and %q", a, b, spelled(a), spelled(b))
			}
		}
		if a != "" && !tokenChars.MatchString(subjectToken(a)) {
			t.Errorf("subjectToken(%q) = %q", a, subjectToken(a))
		}
	})
}

func TestParseSubject(t *testing.T) {
	for _, s := range []string{
		"", "a", "a.b", "a.b.c", "a.0.j.5", "a.-1.j.5", "a.07.j.5", "a.7.j.x", "a.7.j.",
		"a.9007199254740993.j.5", "a.7.j.99999999999999999999",
	} {
		if e, slot, ok := parseSubject(s); ok {
			t.Errorf("parseSubject(%q) = %v, %d; want it rejected", s, e, slot)
		}
	}

	l := newLayout("p", "s", "n")
	for _, s := range []string{"", "s.n.7.*", "s.n.>", "s.n.x.*.*", "s.m.7.*.*", "s.n.7.7.*.*", "s.n.007.*.*"} {
		if e, ok := l.parseEraFilter(s); ok {
			t.Errorf("parseEraFilter(%q) = %v, want it rejected", s, e)
		}
	}
}

// TestLaterEraCounts checks that the latest era wins, because a recreated stream may contain
// messages of its predecessor.
func TestLaterEraCounts(t *testing.T) {
	l := newLayout("p", "a", "ns")
	// A subject ends in era, job and slot. Slot 7 is in four eras, and slot 8 in both streams.
	messages := []lookup{
		{l.history, "a.ns.1000.j.7"}, {l.history, "a.ns.3000.j.7"}, {l.history, "a.ns.2000.j.7"}, {l.history, "a.ns.2500.j.7"},
		{l.history, "a.ns.2000.j.8"}, {l.claims, "a.ns.2000.j.8"}, {l.history, "other"},
	}
	for range messages { // the server lists them in any order
		messages = append(messages[1:], messages[0])
		runs := l.groupRunsByJob(messages)["j"]
		if len(runs) != 2 {
			t.Fatalf("runs = %v, want two", runs)
		}
		if want := (lookup{l.claims, "a.ns.2000.j.8"}); runs[0].lookup != want {
			t.Fatalf("lookup of the first run = %v, want %v", runs[0].lookup, want)
		}
		if want := "a.ns.3000.j.7"; runs[1].subject != want {
			t.Fatalf("subject of the second run = %q, want %q", runs[1].subject, want)
		}
	}
}

// TestJobOfOthers checks that jobOf rejects subjects that do not belong to a slot.
func TestJobOfOthers(t *testing.T) {
	l := newLayout("p", "s", "n")
	for _, subject := range []string{l.probeSubject(77), l.root + "77.a=", l.root + "77.a=.1", l.root + "77.a=2.1", l.root + "77.a=zz.1", "other"} {
		if job, ok := l.jobOf(subject); ok {
			t.Errorf("jobOf(%q) = %q", subject, job)
		}
	}
}
