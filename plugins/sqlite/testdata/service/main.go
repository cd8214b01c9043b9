// Command service is a plugin that runs its backend through storekit.Plugin.InProcess, as a service
// that embeds the backend does. It lets the conformance suite test that mode, including process
// kills. To test another backend, change the factory.
package main

import (
	"log/slog"
	"strings"

	"github.com/anarchon-go/anarchon/plugins/internal/testservice"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

var factory storekit.Factory = sqlitestore.New

func main() {
	info := factory(storekit.Env{Logger: slog.New(slog.DiscardHandler)}).Info()
	testservice.Serve(info, func(cfg storekit.Config) (storekit.Plugin, error) {
		return storekit.Plugin{InProcess: factory, Config: optionValues(info, cfg)}, nil
	})
}

// optionValues converts cfg back into the form of Plugin.Config.
func optionValues(info storekit.Info, cfg storekit.Config) map[string]any {
	options := map[string]any{}
	for _, o := range info.Options {
		switch o.Type {
		case storekit.TypeString:
			options[o.Name] = cfg.String(o.Name)
			if strings.HasPrefix(cfg.String(o.Name), "@") {
				options[o.Name] = "@" + cfg.String(o.Name) // the value is literal, not a file name
			}
		case storekit.TypeInt:
			options[o.Name] = cfg.Int(o.Name)
		case storekit.TypeBool:
			options[o.Name] = cfg.Bool(o.Name)
		case storekit.TypeDuration:
			options[o.Name] = cfg.Duration(o.Name)
		case storekit.TypeStrings:
			options[o.Name] = cfg.Strings(o.Name)
		}
	}
	return options
}
