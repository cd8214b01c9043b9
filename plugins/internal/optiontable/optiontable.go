// Package optiontable formats a plugin's options as the Markdown table for its documentation page.
package optiontable

import (
	"fmt"
	"strings"

	"github.com/anarchon-go/anarchon/storekit"
)

// Of returns a table with one row per option: name, type (with its range or allowed values),
// default and help text.
func Of(options []storekit.Option) string {
	var table strings.Builder
	table.WriteString("| option | type | default | |\n|---|---|---|---|\n")
	for _, o := range options {
		kind, byDefault := string(o.Type), "–"
		switch {
		case o.Secret:
			kind += ", secret"
		case o.Min != nil && o.Type == storekit.TypeInt:
			kind += fmt.Sprintf(", %d to %d", *o.Min, *o.Max)
		case len(o.Enum) > 0:
			kind = "`" + strings.Join(o.Enum, "` `") + "`"
		}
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
