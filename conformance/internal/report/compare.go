package report

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// summary writes a Markdown table with one row per certificate: the store, its guarantees and its
// verdict.
func summary(b *strings.Builder, certificates []Certificate) {
	b.WriteString("| backend | variant | store | kind | declared memory window | declared fencing | history | checks | verdict |\n" +
		"|---|---|---|---|---|---|---|---|---|\n")
	for _, c := range certificates {
		d := c.Description
		fmt.Fprintf(b, "| %s %s | %s | %s | %s | %s | %s | %s | %s in %.0f s | %s |\n",
			escape(c.Subject.Plugin), escape(c.Subject.Version), escape(c.Subject.Variant),
			escape(d.Product), d.Kind, d.memoryText(), yes(d.Fenced), yes(d.History),
			c.Tally(), c.Seconds, c.Verdict.Word())
	}
}

// Compare writes a Markdown page that compares certificates: a summary, the checks that did not
// pass on every store, and the details of each store.
func Compare(w io.Writer, certificates []Certificate) error {
	var b strings.Builder
	summary(&b, certificates)

	b.WriteString("\nChecks that did not pass on every store to which they apply:\n\n")
	rows := differing(certificates)
	if len(rows) == 0 {
		b.WriteString("none.\n")
	} else {
		b.WriteString("| check |")
		for _, c := range certificates {
			fmt.Fprintf(&b, " %s, %s |", escape(c.Subject.Plugin), escape(c.Subject.Variant))
		}
		b.WriteString("\n|---|" + strings.Repeat("---|", len(certificates)) + "\n")

		for _, id := range rows {
			fmt.Fprintf(&b, "| `%s` |", id)
			for _, c := range certificates {
				fmt.Fprintf(&b, " %s |", outcomeOf(c, id))
			}
			b.WriteByte('\n')
		}
	}

	for _, c := range certificates {
		fmt.Fprintf(&b, "\n## %s, %s\n\n%s\n\n", escape(c.Subject.Plugin), escape(c.Subject.Variant), escape(c.Headline()))
		for _, line := range c.Answers() {
			fmt.Fprintf(&b, "- %s\n", escape(line))
		}

		if len(c.Description.Settings) > 0 {
			b.WriteString("\n| setting | observed |\n|---|---|\n")
			for _, s := range c.Description.Settings {
				fmt.Fprintf(&b, "| %s | %s |\n", escape(s.Name), escape(s.Value))
			}
		}

		if len(c.NotCovered) > 0 {
			b.WriteString("\nNot covered:\n\n")
			for _, n := range c.NotCovered {
				fmt.Fprintf(&b, "- %s\n", escape(n))
			}
		}
	}

	_, err := io.WriteString(w, b.String())
	return err
}

// differing returns the ids of the checks that did not pass in at least one certificate.
func differing(certificates []Certificate) (ids []string) {
	for _, c := range certificates {
		for _, check := range c.Checks {
			if check.Outcome != "pass" && !slices.Contains(ids, check.ID) {
				ids = append(ids, check.ID)
			}
		}
	}
	return ids
}

func outcomeOf(c Certificate, id string) string {
	for _, check := range c.Checks {
		if check.ID == id {
			return check.Outcome
		}
	}
	return "n/a" // the check applies to the other kind of backend
}

func yes(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// escape makes s safe for a cell of a Markdown table.
func escape(s string) string {
	return strings.NewReplacer("|", "\\|", "\n", " ", "\r", " ", "<", "&lt;").Replace(s)
}
