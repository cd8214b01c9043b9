package main

import (
	"fmt"
	"regexp"
	"strings"
)

// legend explains the cells that abbreviations produces.
const legend = `- **Atomicity:** the processes raced to claim a run, and each race had exactly one winner. The calls were linearizable.
- **Memory window:** slots were remembered for this long.
- **Fencing:** tokens increased over these grants, also after the idle time of a job and the crash of the server that a row lists. The refused calls had a stale or wrong token.
`

// abbreviations remove from an answer what the legend and the page's other tables say. Any other text,
// such as a caveat or the reason why a property was not shown, stays in the cell.
var abbreviations = []struct {
	pattern     *regexp.Regexp
	replacement string
}{
	{regexp.MustCompile(`; not run: .*$`), ""},
	{regexp.MustCompile(` \(declared: [^)]*\)`), ""},
	{regexp.MustCompile(`^(\d+ processes) raced (\d+) times with exactly one winner per race`), "$1, $2 races"},
	{regexp.MustCompile(`, and (\d+ calls) were linearizable`), ", $1"},
	{regexp.MustCompile(`^slots were remembered for `), ""},
	{regexp.MustCompile(` and for (\d+ runs)`), " and $1"},
	{regexp.MustCompile(`^tokens increased over `), ""},
	{regexp.MustCompile(`, and (\d+) calls with a stale or wrong token were refused`), ", $1 refused calls"},
	{regexp.MustCompile(`, also after (\S+) without a run of the job`), ", $1 idle"},
	{regexp.MustCompile(`(, also| and) after a crash of the server`), ", crash"},
	{regexp.MustCompile(`^none; the backend declares that it has no fencing tokens$`), "none"},
}

// propertyTable returns the Markdown table of what each run observed about atomicity, the memory window
// and fencing.
func propertyTable(runs []run) string {
	var b strings.Builder
	b.WriteString("| backend/variant | atomicity | memory window | fencing |\n|---|---|---|---|\n")
	for _, r := range runs {
		answers := r.certificate.Answers()
		memory := abbreviate(answers[1])
		for _, advice := range answers[3:] { // present if the run did not cover the window
			memory += "; " + escape(advice)
		}

		fmt.Fprintf(&b, "| %s | %s | %s | %s |\n", r.name(), abbreviate(answers[0]), memory, abbreviate(answers[2]))
	}
	return b.String()
}

// abbreviate returns the table cell for an answer of the form "property: text".
func abbreviate(answer string) string {
	_, text, _ := strings.Cut(answer, ": ")
	for _, a := range abbreviations {
		text = a.pattern.ReplaceAllString(text, a.replacement)
	}
	return escape(text)
}
