package main

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/window"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

func runs(n float64) string { return fmt.Sprintf("%.0f runs", n) }

func (c *certification) print(out io.Writer) {
	if c.took > 0 {
		c.printMeasured(out)
	}
	for _, l := range c.Lies {
		fmt.Fprintf(out, "FAULT: %s\n", l)
	}
	if len(c.Jobs) > 0 {
		c.printJobs(out)
	}
}

func (c *certification) printMeasured(out io.Writer) {
	fmt.Fprintf(out, "%s, measured in %v\n", c.product, store.FormatDuration(c.took.Round(100*time.Millisecond)))
	t := newTable("memory", "declared", "remembered up to", "forgotten from")
	row := func(by, declared string, b window.Bounds, unit func(float64) string) {
		forgot := "never"
		if !math.IsInf(b.Forgot, 1) {
			forgot = unit(b.Forgot)
		}
		t.row(by, declared, unit(b.Remembered), forgot)
	}
	declaredAge, declaredRuns := "for ever", "any"
	if m := c.Declared; !m.Forever {
		declaredAge, declaredRuns = "not bounded", "not bounded"
		if m.Window > 0 {
			declaredAge = store.FormatDuration(c.Measured.Window)
		}
		if m.Runs > 0 {
			declaredRuns = runs(float64(m.Runs))
		}
	}
	row("by age", declaredAge, window.AgeBounds(c.Ages), seconds)
	row("by count", declaredRuns, window.CountBounds(c.Counts), runs)
	t.print(out)
	switch {
	case c.Scaled():
		fmt.Fprintf(out, "By age it was measured with %s = %v instead of %v: the same plugin on the same server. -full measures the real one.\n", strings.Join(c.windows, ", "), store.FormatDuration(c.Measured.Window), store.FormatDuration(c.Declared.Window))
	case c.Declared.Forever:
		fmt.Fprintln(out, "For ever can't be waited for; this is how far it was tried.")
	}
	if c.judgedBy != c.Declared {
		fmt.Fprintf(out, "The store that is there already remembers %v; the jobs are judged by that.\n", c.judgedBy)
	}
}

func (c *certification) printJobs(out io.Writer) {
	fmt.Fprintln(out)
	t := newTable("job", "schedule", "must be remembered", "as runs", "store remembers", "verdict")
	for _, j := range c.Jobs {
		verdict := verdictOf(j).word("safe")
		if len(c.Lies) > 0 {
			verdict = "UNSAFE: see FAULT"
		}
		t.row(cell(j.Job.Name, 50), cell(j.Job.Schedule.String(), 40), store.FormatDuration(j.Need), neededRuns(j), c.judgedBy, verdict)
	}
	t.print(out)
	for _, v := range c.verdicts() {
		v.printFindings(out, c.thatHelp)
	}
	for _, a := range c.advice {
		fmt.Fprintln(out, a)
	}
}

// thatHelp names the plugin's options that a broken rule is about.
func (c *certification) thatHelp(f *core.RuleError) []string {
	switch {
	case strings.HasPrefix(f.Rule, "runs remembered"):
		return c.counts
	case strings.HasSuffix(f.Rule, "the store's memory"):
		return c.windows
	}
	return nil
}

// memoryJSON is a store's memory; null where it is not bounded.
type memoryJSON struct {
	Forever bool     `json:"forever"`
	Window  *float64 `json:"windowSeconds"`
	Runs    *int     `json:"runs"`
}

func jsonOfMemory(m store.Memory) memoryJSON {
	j := memoryJSON{Forever: m.Forever}
	if m.Window > 0 {
		j.Window = new(m.Window.Seconds())
	}
	if m.Runs > 0 {
		j.Runs = &m.Runs
	}
	return j
}

// MarshalJSON is what -json prints.
func (c *certification) MarshalJSON() ([]byte, error) {
	type job struct {
		jobVerdict
		Runs int `json:"asRuns"`
	}
	jobs := []job{}
	for i, v := range c.verdicts() {
		v.OK = v.OK && len(c.Lies) == 0
		jobs = append(jobs, job{v, neededRuns(c.Jobs[i])})
	}
	host, _ := os.Hostname() // empty if it can't be told
	return json.Marshal(map[string]any{
		"certified": c.OK(), "product": c.product, "namespace": c.own.service, "wroteInto": c.own.prefix,
		"declared": jsonOfMemory(c.Declared), "measured": jsonOfMemory(c.Measured), "judgedBy": jsonOfMemory(c.judgedBy), "scaled": c.Scaled(),
		"windowOptions": append([]string{}, c.windows...), "countOptions": append([]string{}, c.counts...), "ages": c.Ages, "counts": c.Counts,
		"faults": append([]string{}, c.Lies...), "jobs": jobs, "advice": append([]string{}, c.advice...),
		"tookSeconds": c.took.Seconds(), "host": host,
	})
}
