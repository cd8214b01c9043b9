package output

import "github.com/anarchon-go/anarchon/core/store"

// StoreReport is a plugin's description of its store.
type StoreReport struct {
	Kind       store.Kind     `json:"kind"`
	Strategy   string         `json:"strategy"`
	Memory     string         `json:"memory"` // how long a granted slot is remembered
	Clock      store.Clock    `json:"clock"`
	Fenced     bool           `json:"fenced"`
	History    bool           `json:"history"`
	Product    string         `json:"product"`
	Format     int            `json:"format"`
	Settings   []storeSetting `json:"settings"`
	Warnings   []string       `json:"warnings"`
	Unfinished *int           `json:"unfinished"` // number of unfinished runs; null if unknown

	WriterClock bool `json:"writerClock"` // times come from the machine that runs the plugin, not from the store
}

// WriterClockWarning is the warning for a store whose description has WriterClock.
const WriterClockWarning = "if instances run on several machines, synchronize the clocks of all these machines with NTP: " +
	"the backend uses each machine's own clock, so leases and lateness are wrong by as much as the clocks differ, " +
	"and this command cannot compare them"

// Table returns the report as a table, to which the caller may add rows.
func (r *StoreReport) Table() *Table {
	t := NewTable("store", r.Product)
	kind := r.Kind.String()
	if r.Strategy != "" {
		kind += ", strategy " + r.Strategy
	}
	t.Row("  kind", kind)
	t.Row("  remembers a slot", Memory(r.Memory))
	if r.WriterClock {
		t.Row("  clock", "each writer's own")
	} else {
		t.Row("  clock", r.Clock)
	}
	t.Row("  fences stale holders", yesNo(r.Fenced))
	t.Row("  keeps history", yesNo(r.History))
	t.Row("  format", r.Format)

	for _, s := range r.Settings {
		t.Row("  "+s.Name, s.Value)
	}
	if r.Unfinished != nil {
		t.Row("  unfinished runs", *r.Unfinished)
	}
	for _, w := range r.Warnings {
		t.ParagraphRow("  warning", w)
	}
	return t
}

// NewStoreReport converts d to a report. It leaves Unfinished nil.
func NewStoreReport(d store.Description) StoreReport {
	r := StoreReport{
		Kind:        d.Kind,
		Strategy:    d.Strategy,
		Memory:      d.Memory.String(),
		Clock:       d.Clock,
		Fenced:      d.Fenced,
		History:     d.History,
		Product:     d.Product,
		Format:      d.Format,
		Settings:    []storeSetting{},
		Warnings:    append([]string{}, d.Warnings...),
		WriterClock: d.WriterClock,
	}

	if d.WriterClock {
		r.Warnings = append(r.Warnings, WriterClockWarning)
	}
	for _, s := range d.Settings {
		r.Settings = append(r.Settings, storeSetting(s))
	}
	return r
}

type storeSetting struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// Memory returns the text of [store.Memory.String] in the spelling of the commands' tables. String
// keeps its own spelling, because JSON output and stored data contain it.
func Memory(text string) string {
	if text == (store.Memory{Forever: true}).String() {
		return "forever"
	}
	return text
}
