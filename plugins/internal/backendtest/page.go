package backendtest

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/storekit"
)

// ReadPage returns the text of a backend's page in docs/stores. The test must run in a package
// directly below plugins/NAME.
func ReadPage(t testing.TB, info storekit.Info) string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/stores/" + info.Name + ".md")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// PageListsOptions checks that a backend's page contains the generated table of its options.
func PageListsOptions(t testing.TB, info storekit.Info) {
	t.Helper()
	if table := optionTable(info.Options); !strings.Contains(ReadPage(t, info), table) {
		t.Errorf("docs/stores/%s.md must have this table, line by line:\n%s", info.Name, table)
	}
}

// PageNamesSettings checks that the plugin's page has each of settings as a code span. List only the
// settings that an operator has to choose. A warning about any other setting includes its remedy, so
// the page need not mention it.
func PageNamesSettings(t testing.TB, info storekit.Info, settings ...string) {
	t.Helper()
	page := ReadPage(t, info)
	for _, setting := range settings {
		if !strings.Contains(page, "`"+setting+"`") {
			t.Errorf("docs/stores/%s.md does not mention %s", info.Name, setting)
		}
	}
}

// optionTable returns a Markdown table with one row per option: name, type (with its range or
// allowed values), default and help text.
func optionTable(options []storekit.Option) string {
	var table strings.Builder
	table.WriteString("| option | type | default | |\n|---|---|---|---|\n")
	for _, o := range options {
		kind := string(o.Type)
		switch {
		case o.Secret:
			kind += ", secret"
		case o.Min != nil && o.Type == storekit.TypeInt:
			kind += fmt.Sprintf(", %d to %d", *o.Min, *o.Max)
		case len(o.Enum) > 0:
			kind = "`" + strings.Join(o.Enum, "` `") + "`"
		}

		byDefault := "–"
		switch {
		case o.Required:
			byDefault = "required"
		case o.Default != "":
			byDefault = "`" + o.Default + "`"
		}

		fmt.Fprintf(&table, "| `%s` | %s | %s | %s |\n", o.Name, kind, byDefault, o.Help)
	}
	return table.String()
}
