// Package withheldenv lets a host report to a plugin which of libpq's environment variables the
// service has and the plugin does not. The PostgreSQL backend uses the names to explain why its
// connection may differ from the service's own. Values are never reported.
package withheldenv

import (
	"os"
	"slices"
	"strings"
)

// Var is the plugin's environment variable that holds the names, separated by commas.
const Var = "ANARCHON_WITHHELD_ENV"

// Append adds [Var] to env, the environment of a plugin, if this process has non-empty PG*
// variables that env lacks.
func Append(env []string) []string {
	var names []string
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		isSameVariable := func(other string) bool { return strings.HasPrefix(other, name+"=") }
		if strings.HasPrefix(name, "PG") && value != "" && !slices.ContainsFunc(env, isSameVariable) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return env
	}

	slices.Sort(names)
	return append(env, Var+"="+strings.Join(names, ","))
}

// Names returns the names of the variables that the host withheld from this process.
func Names() []string {
	return strings.FieldsFunc(os.Getenv(Var), func(r rune) bool { return r == ',' })
}
