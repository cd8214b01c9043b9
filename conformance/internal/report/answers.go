package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/figure"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// Answers returns one line each on atomicity, the memory window and fencing, in that order. If the
// run observed only a part of the declared window, a fourth line says how to cover the rest. The
// lines are for people, and their wording may change.
//
// Only a complete PASS gets positive lines. Such a line states what the run observed, and names the
// related checks that apply to the backend but did not run. After any other verdict, the lines say
// "not shown".
func (c Certificate) Answers() []string {
	var lines []string
	for _, a := range c.answers() {
		lines = append(lines, a.String())
	}

	if advice := c.windowAdvice(); advice != "" {
		lines = append(lines, "to cover the memory window, "+advice)
	}
	return lines
}

// answer is what a run showed about one property of the backend.
type answer struct {
	Question string
	Text     string
	NotRun   []string // ids of checks, or family/*
}

func (a answer) String() string {
	line := a.Question + ": " + a.Text
	if len(a.NotRun) > 0 {
		line += "; not run: " + strings.Join(a.NotRun, ", ")
	}
	return line
}

// question describes how the checks show one property of a backend.
//
// The related checks only supply the names of those that did not run. Their outcomes cannot decide
// whether the property holds: a check also fails for reasons that it does not cite, and a broken
// property may fail only a check that cites other promises.
type question struct {
	name      string
	mainCheck string   // without a pass of this check, nothing was observed
	related   []string // ids of checks, and of the promises that related checks cite
	observed  func(Certificate) string
}

var (
	atomicity = question{
		name:      "atomicity",
		mainCheck: "claim/one-winner",
		related:   []string{"R-CLAIM-1", "R-CLAIM-11", "R-ERROR-3"},
		observed:  observedAtomicity,
	}
	memoryWindow = question{
		name:      "memory window",
		mainCheck: "memory/age",
		related:   []string{"R-MEMORY-1", "R-MEMORY-2", "R-MEMORY-3", "R-CLAIM-4"},
		observed:  observedMemory,
	}
	leaseFencing = question{
		name:      "fencing",
		mainCheck: "fence/tokens-rise",
		related:   []string{"R-TOKEN-1", "R-TOKEN-2", "R-TOKEN-3"},
		observed:  observedLeaseFencing,
	}
	// A claim-only store has no takeovers, so it has no stale tokens to refuse.
	claimOnlyFencing = question{
		name:      "fencing",
		mainCheck: "taken/tokens-rise",
		related:   []string{"server/crashed", "linear/shared", "linear/cut-off"},
		observed:  observedClaimOnlyFencing,
	}
	noFencing = question{
		name:      "fencing",
		mainCheck: "describe/tokens",
		observed:  func(Certificate) string { return "none; the backend declares that it has no fencing tokens" },
	}
)

func (c Certificate) answers() []answer {
	fencing := claimOnlyFencing
	if !c.Description.Fenced {
		fencing = noFencing
	} else if c.Description.Kind == store.KindLease.String() {
		fencing = leaseFencing
	}

	// A user who waits for a long window may select only the memory checks, and needs the time.
	memory := c.answer(memoryWindow)
	isPartial := c.Verdict.OK && !c.Verdict.Complete
	if isPartial && c.remembered() > 0 {
		memory.Text += fmt.Sprintf(" (the observation lasted %s; declared: %s)", kit.Wait(c.remembered()), c.Description.memoryText())
	}

	return []answer{c.answer(atomicity), memory, c.answer(fencing)}
}

func (c Certificate) answer(q question) answer {
	if reason := c.whyNotShown(q); reason != "" {
		return answer{Question: q.name, Text: "not shown, because " + reason}
	}
	return answer{Question: q.name, Text: q.observed(c), NotRun: c.missingChecks(q)}
}

// whyNotShown returns the reason why q gets no positive answer, or "" if it gets one.
func (c Certificate) whyNotShown(q question) string {
	switch {
	case !c.Verdict.OK:
		return "the run failed"
	case !c.Verdict.Complete:
		return "not all checks ran"
	case !c.check(q.mainCheck).passed(): // an earlier release did not have the check
		return "the certificate has no result of " + q.mainCheck
	}
	return ""
}

// missingChecks returns the checks that are related to q and apply to the backend, but did not run.
func (c Certificate) missingChecks(q question) []string {
	var names []string
	for _, check := range c.Checks {
		selects := func(id string) bool { return id == check.ID || slices.Contains(check.Promises, id) }
		if !check.isMissing() || !slices.ContainsFunc(q.related, selects) {
			continue
		}

		name := check.ID
		if c.missesFamily(check.family()) {
			name = check.family() + "/*"
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// missesFamily reports whether every check of a family is missing.
func (c Certificate) missesFamily(family string) bool {
	isException := func(check Checked) bool { return check.family() == family && !check.isMissing() }
	return !slices.ContainsFunc(c.Checks, isException)
}

func observedAtomicity(c Certificate) string {
	races := c.count(figure.Races, "claim/one-winner", "claim/one-winner-takeover")
	racers := c.count(figure.Racers, "claim/one-winner")
	calls := c.count(figure.Calls, "linear/shared", "linear/cut-off")

	text := "concurrent claims had exactly one winner"
	if races > 0 && racers > 0 {
		text = fmt.Sprintf("%d processes raced %d times with exactly one winner per race", racers, races)
	}
	if calls > 0 {
		text += fmt.Sprintf(", and %d calls were linearizable", calls)
	}
	return text
}

func observedLeaseFencing(c Certificate) string {
	grants := c.count(figure.RisingTokens, "fence/tokens-rise")
	refused := c.count(figure.RefusedCalls, "fence/wrong-token", "fence/taken-over", "fence/dead-token", "fence/stale-heartbeat")

	if grants == 0 || refused == 0 {
		return "tokens increased, and calls with a stale or wrong token were refused"
	}
	return fmt.Sprintf("tokens increased over %d grants, and %d calls with a stale or wrong token were refused", grants, refused)
}

func observedClaimOnlyFencing(c Certificate) string {
	text := "tokens increased from slot to slot"
	if grants := c.count(figure.RisingTokens, "taken/tokens-rise"); grants > 0 {
		text = fmt.Sprintf("tokens increased over %d grants", grants)
	}

	var events []string
	idle, _ := time.ParseDuration(c.check("taken/tokens-rise").figure(figure.IdleBeforeToken))
	if idle > 0 {
		events = append(events, kit.Wait(idle)+" without a run of the job")
	}
	// server/crashed compares tokens in every release that has taken/tokens-rise.
	if c.check("server/crashed").passed() {
		events = append(events, "a crash of the server")
	}
	if len(events) > 0 {
		text += ", also after " + strings.Join(events, " and after ")
	}

	if window := c.declaredMemory().Window; window > 0 && idle <= window {
		text += "; not tested after the window's end"
	}
	return text
}

// count adds up a figure of those checks that passed. A figure that is missing, as in the
// certificate of an earlier release, counts as 0.
func (c Certificate) count(name string, checkIDs ...string) (sum int) {
	for _, id := range checkIDs {
		check := c.check(id)
		var n int
		if _, err := fmt.Sscanf(check.figure(name), "%d", &n); err == nil && check.passed() {
			sum += n
		}
	}
	return sum
}

// figure returns the value of the check's figure with the given name, or "".
func (c Checked) figure(name string) string {
	for _, f := range c.Figures {
		if f.Name == name {
			return f.Value
		}
	}
	return ""
}
