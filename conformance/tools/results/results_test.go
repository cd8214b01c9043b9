package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/report"
	"github.com/anarchon-go/anarchon/conformance/internal/subject"
	"github.com/anarchon-go/anarchon/core/store"
)

func variantsOf(t *testing.T, plugin string) []variant {
	t.Helper()
	variants, err := readVariants(filepath.Join("../../../plugins", plugin, subject.SettingsFile))
	if err != nil {
		t.Fatal(err)
	}
	return variants
}

func TestBundledVariantsCoverTheClockAndTheDisk(t *testing.T) {
	for _, tc := range []struct{ plugin, tested, check, want string }{
		{"postgres", "default", "clock/lease", "skewed"},
		{"postgres", "default", "format/damaged", ""},
		{"mysql", "mysql", "pause/clock-back", "skewed"},
		{"mysql", "default", "server/full", ""},
		{"redis", "default", "clock/set", "skewed"},
		{"nats", "lease", "clock/ahead", "lease-skewed"},
		{"nats", "lease", "server/stalled-disk", "lease-skewed"},
		{"nats", "default", "server/stalled-disk", "skewed"},
		{"rabbitmq", "default", "server/stalled-disk", "rabbitmq-older"},
	} {
		got, _ := coveringVariant(variantsOf(t, tc.plugin), tc.tested, tc.check)
		if got != tc.want {
			t.Errorf("%s/%s: %s is covered by %q, want %q", tc.plugin, tc.tested, tc.check, got, tc.want)
		}
	}
}

func TestOnlyAVariantThatRunsTheCheckCoversIt(t *testing.T) {
	const settings = `
containers:
  plain: {image: plain, port: 1}
  faulty: {image: faulty, port: 1, clock: [set], disk: {preload: true}}
variants:
  default: {kind: lease, config: {url: "${plain}"}}
  other: `
	const faulty = `{kind: lease, config: {url: "${faulty}"}}`

	for other, want := range map[string]bool{
		faulty: true,
		"# tier: nightly only server\n    " + faulty:                     true,
		"# tier: nightly only clock\n    " + faulty:                      false,
		`{kind: lease, config: {url: "${plain}"}}`:                       false,
		`{kind: claim-only, config: {url: "${faulty}"}}`:                 false,
		`{kind: lease, config: {url: "${faulty}", strategy: other}}`:     false,
		`{kind: lease, config: {url: "${faulty}"}, faults: {disk: no}}`:  false,
		`{kind: lease, config: {url: "${faulty}"}, faults: {crash: no}}`: false,
	} {
		variants, err := parseVariants([]byte(settings + other))
		if err != nil {
			t.Fatal(err)
		}
		name, _ := coveringVariant(variants, "default", "server/stalled-disk")
		if got := name != ""; got != want {
			t.Errorf("%q covers the check = %t, want %t", other, got, want)
		}
	}
}

func runOf(t *testing.T, plugin, variant string, checks ...report.Checked) run {
	t.Helper()
	c := report.Certificate{Checks: checks}
	c.Subject.Plugin = plugin
	c.Subject.Variant = variant
	return run{certificate: c, variants: variantsOf(t, plugin)}
}

func TestGapTableExplainsEveryCheckThatWasNotCovered(t *testing.T) {
	full := report.Checked{ID: "server/full", Outcome: "skip", Reason: "not covered: it ends; it restarts"}
	got := gapTable([]run{
		runOf(t, "postgres", "default",
			report.Checked{ID: "clock/lease", Outcome: "skip", Reason: "not covered: no skew"},
			report.Checked{ID: "clock/set", Outcome: "skip", Reason: "not covered: no command"},
			report.Checked{ID: "format/damaged", Outcome: "skip", Reason: "not covered: the plugin's settings name no program; write one"},
			full,
			report.Checked{ID: "link/cut", Outcome: "skip", Reason: "not applicable: no server"},
		),
		runOf(t, "redis", "script"),
		runOf(t, "mysql", "mysql", full),
	})

	const want = "|---|---|---|\n" +
		"| postgres/default | `clock/lease`, `clock/set` | variant `skewed`, image `postgres-18-clock` |\n" +
		"| postgres/default | `format/damaged` | the plugin's settings name no program |\n" +
		"| postgres/default, mysql/mysql | `server/full` | it ends; it restarts |\n"
	if !strings.HasSuffix(got, want) {
		t.Errorf("the table is:\n%s\nwant it to end with:\n%s", got, want)
	}
}

func TestNoGapTableWithoutGaps(t *testing.T) {
	got := gapTable([]run{runOf(t, "redis", "script")})
	if want := "Every applicable check ran.\n"; got != want {
		t.Errorf("gapTable = %q, want %q", got, want)
	}
}

// The certificates are built from figures, so the test fails if package report rewords an answer.
func TestPropertyTableHasTheFiguresOfEachRun(t *testing.T) {
	passed := func(id, name, value string) report.Checked {
		return report.Checked{ID: id, Outcome: "pass", Figures: []kit.Figure{{Name: name, Value: value}}}
	}
	race := passed("claim/one-winner", "races with exactly one winner", "50")
	race.Figures = append(race.Figures, kit.Figure{Name: "processes in each race", Value: "6"})
	tokens := passed("taken/tokens-rise", "rising tokens", "9")
	tokens.Figures = append(tokens.Figures, kit.Figure{Name: "idle before the last token", Value: "1m22s"})
	checks := []report.Checked{
		race,
		tokens,
		passed("linear/shared", "calls", "3482"),
		passed("fence/tokens-rise", "rising tokens", "21"),
		passed("fence/wrong-token", "refused calls with a stale or wrong token", "59"),
		{ID: "memory/age", Outcome: "pass"},
		{ID: "server/crashed", Outcome: "pass"},
		{ID: "describe/tokens", Outcome: "pass"},
		{ID: "clock/lease", Outcome: "skip", Reason: "not covered: no skew", Promises: []string{"R-MEMORY-1"}},
	}

	const atomicity = "| redis/default | 6 processes, 50 races, 3482 calls | "
	for _, tc := range []struct {
		name   string
		change func(*report.Certificate)
		want   string
	}{
		{"lease", func(*report.Certificate) {}, atomicity + "1m22s | 21 grants, 59 refused calls |\n"},
		{"claim-only", func(c *report.Certificate) { c.Description.Kind = "claim-only" }, atomicity + "1m22s | 9 grants, 1m22s idle, crash |\n"},
		{"no fencing", func(c *report.Certificate) { c.Description.Fenced = false }, atomicity + "1m22s | none |\n"},
		{"window not covered", func(c *report.Certificate) { c.Description.Memory = "5m0s" }, "; to cover the memory window, pass -observe"},
		{"failed", func(c *report.Certificate) { c.Verdict.OK = false }, strings.Repeat("| not shown, because the run failed ", 3)},
	} {
		r := runOf(t, "redis", "default", checks...)
		c := &r.certificate
		c.Verdict.OK = true
		c.Verdict.Complete = true
		c.Description = report.Description{Kind: "lease", Fenced: true, Memory: store.Memory{Forever: true}.String()}
		c.MemoryObservedSeconds = 82
		tc.change(c)

		if got := propertyTable([]run{r}); !strings.Contains(got, tc.want) {
			t.Errorf("%s: the table is:\n%s\nwant it to contain:\n%s", tc.name, got, tc.want)
		}
	}
}

func TestAbbreviationKeepsCaveats(t *testing.T) {
	for answer, want := range map[string]string{
		"fencing: tokens increased over 9 grants, also after a crash of the server; not tested after the window's end": "9 grants, crash; not tested after the window's end",
		"memory window: slots were remembered for 1m21s and for 1000 runs (declared: 1m30s and 1000 runs per job)":     "1m21s and 1000 runs",
	} {
		if got := abbreviate(answer); got != want {
			t.Errorf("abbreviate(%q) = %q, want %q", answer, got, want)
		}
	}
}
