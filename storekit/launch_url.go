package storekit

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/storeurl"
)

// expandStore returns p with the name and the options that URL and Namespace imply. It does not
// modify the caller's Config.
func (p Plugin) expandStore() (Plugin, error) {
	p.Config = maps.Collect(maps.All(p.Config)) // a copy that, unlike maps.Clone, is never nil
	if p.Namespace != "" {
		if _, ok := p.Config["namespace"]; ok {
			return p, errors.New(`both Plugin.Namespace and Config["namespace"] are set; remove one of them`)
		}
		if _, lineBreak := storeurl.CutLineBreak(p.Namespace); lineBreak != "" {
			return p, fmt.Errorf("Plugin.Namespace is %q, which ends in a line break; "+
				`if the service is already deployed with this name, set Config["namespace"] to it instead, `+
				"which keeps its history and pauses; otherwise remove the line break", p.Namespace)
		}
		p.Config["namespace"] = p.Namespace
	}

	if p.URL == "" {
		return p, nil
	}
	if option := storeurl.Locator(p.Config); option != "" {
		return p, fmt.Errorf("both Plugin.URL and Config[%q] select a store; remove one of them", option)
	}

	named := p.target()
	if p.InProcess != nil {
		named = cmp.Or(named, "in process")
	}
	u, err := storeurl.ReadEmbedded(p.URL, named, onlyEmbedded())
	if err != nil {
		return p, fmt.Errorf("Plugin.URL: %w", err)
	}

	if named == "" {
		p.Name = u.Plugin
	}
	p.Config[u.Option] = u.Value
	return p, nil
}

// lacksLocation reports whether the options should locate the store, but do not. They must do so if
// the program sets Namespace or embeds the plugin. Any other program may rely on a driver's
// default server.
func (l *launcher) lacksLocation() bool {
	if l.spec.Namespace == "" && !l.embedded {
		return false
	}

	given := l.config.options()
	maps.DeleteFunc(given, func(_ string, value json.RawMessage) bool { return string(value) == `""` })
	return storeurl.Locator(given) == ""
}

// refuseDefaultServer returns the error for a missing URL, or nil if the plugin locates its store
// in another way: with options of its own, the service's pool, or libpq's variables.
func (l *launcher) refuseDefaultServer(info Info) error {
	takesURL := slices.ContainsFunc(info.Options, func(o Option) bool {
		locatesStore := o.Name == "url" || (o.Name == "path" && o.Required)
		return locatesStore && !strings.HasPrefix(o.Help, storeurl.DisabledHelp)
	})
	if !takesURL {
		return nil
	}
	if info.Name == "postgres" && slices.ContainsFunc(l.backendEnv(), namesPostgresServer) {
		return nil
	}

	return openError(fmt.Errorf("%w: Plugin.URL is empty; "+
		"set it to the store's URL, such as postgres://host/database or sqlite:jobs.db, "+
		"or set the variable that it is read from", store.ErrInvalid))
}

// requireNamespace returns an error if the store is a server and the options name no namespace.
func (l *launcher) requireNamespace(info Info) error {
	defaults := map[string]string{}
	for _, o := range info.Options {
		defaults[o.Name] = o.Default
	}

	shared := storeurl.SharedNamespace(defaults)
	if shared == "" || l.config.options()["namespace"] != nil {
		return nil
	}
	return openError(fmt.Errorf("%w: Plugin.Namespace is empty, but a store on a server needs a namespace; "+
		"if the service is already deployed without one, set it to %q, which keeps its history and pauses; "+
		"otherwise set it to the service's name, which separates its jobs from those of other services",
		store.ErrInvalid, shared))
}

// backendEnv returns the environment in which the backend runs.
func (l *launcher) backendEnv() []string {
	if l.spec.InProcess != nil {
		return os.Environ()
	}
	return pluginEnv(l.spec.Env, levelOf(l.spec.Logger))
}

// namesPostgresServer reports whether an entry of the environment selects a server for libpq.
func namesPostgresServer(entry string) bool {
	name, value, _ := strings.Cut(entry, "=")
	return (name == "PGHOST" || name == "PGSERVICE") && value != ""
}
