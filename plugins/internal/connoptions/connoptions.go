// Package connoptions disables the connection options of a backend that uses a service's own
// connection pool. The options stay in the schema, so that setting one gives an error with a remedy
// instead of "unknown option".
package connoptions

import (
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/internal/stores/storeurl"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// Filter distinguishes a backend's connection options from its other options.
type Filter struct {
	Constructor string            // the function that takes the pool, such as "postgresstore.FromPool"
	Options     []storekit.Option // the options of the backend when it opens its own connections
	Keep        []string          // the names of the options that also apply to a service's pool
}

// Schema returns the options, with the defaults and rules of the connection options removed.
func (f Filter) Schema() []storekit.Option {
	schema := slices.Clone(f.Options)
	for i, o := range schema {
		if !slices.Contains(f.Keep, o.Name) {
			schema[i] = storekit.Option{
				Name:   o.Name,
				Type:   o.Type,
				Secret: o.Secret,
				Help:   storeurl.DisabledHelp + f.Constructor + "; configure the pool instead.",
			}
		}
	}
	return schema
}

// Check returns an error that names the connection options that are set in cfg, which must have
// been parsed with [Filter.Schema]. The error omits the values, because they may be secret.
func (f Filter) Check(cfg storekit.Config) error {
	var set []string
	for _, o := range f.Options {
		if !slices.Contains(f.Keep, o.Name) && isSet(cfg, o) {
			set = append(set, o.Name)
		}
	}

	if len(set) == 0 {
		return nil
	}
	return backend.Invalid("%s uses the service's connections, so connection options are not allowed: "+
		"remove %s from Plugin.Config, and configure the pool instead",
		f.Constructor, strings.Join(set, ", "))
}

func isSet(cfg storekit.Config, o storekit.Option) bool {
	switch o.Type {
	case storekit.TypeInt:
		return cfg.Int(o.Name) != 0
	case storekit.TypeBool:
		return cfg.Bool(o.Name)
	case storekit.TypeDuration:
		return cfg.Duration(o.Name) != 0
	case storekit.TypeStrings:
		return len(cfg.Strings(o.Name)) > 0
	}
	return cfg.String(o.Name) != ""
}
