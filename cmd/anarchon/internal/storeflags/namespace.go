package storeflags

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
)

// NamespaceEnv is the environment variable that provides the default of -namespace.
const NamespaceEnv = "ANARCHON_NAMESPACE"

// namespaceOption is the name of both the flag and the plugin's option.
const namespaceOption = "namespace"

func (f *Flags) addNamespaceFlag() {
	byDefault := "default: $" + NamespaceEnv + ", or else the plugin's default"
	if f.URL.IgnoreEnv {
		byDefault = "this command ignores $" + NamespaceEnv
	}
	f.flags.StringVar(&f.namespace, namespaceOption, "",
		"the `NAME` of the namespace that holds the jobs, as in the service's Plugin.Namespace; "+byDefault)
}

// RequestedNamespace returns the namespace that -config, -namespace or NamespaceEnv gives, in that
// order of precedence, or "" if none does. It does not start the plugin.
func (f *Flags) RequestedNamespace() string {
	name := cmp.Or(f.config[namespaceOption], f.namespace)
	if f.URL.IgnoreEnv {
		return name
	}
	return cmp.Or(name, os.Getenv(NamespaceEnv))
}

// applyNamespace returns p with the requested namespace, if p has that option.
func (f *Flags) applyNamespace(p Plugin) (Plugin, error) {
	switch configured, isConfigured := f.config[namespaceOption]; {
	case !f.flags.Changed(namespaceOption): // there is no flag to validate
	case f.namespace == "": // usually an unset shell variable, which must not select other jobs
		return p, cli.Usagef("-namespace is empty; give the name of the namespace, or omit the flag")
	case !p.Has(namespaceOption):
		return p, cli.Usagef("-namespace is %q, but the plugin %s has no option namespace; omit the flag", f.namespace, p.Info.Name)
	case isConfigured && configured != f.namespace:
		return p, cli.Usagef("-namespace is %q, but -config gives the namespace %q; give only one of them", f.namespace, configured)
	}

	if name := f.RequestedNamespace(); name != "" && p.isUnset(namespaceOption) {
		p = p.With(namespaceOption, name)
		p.hasEnvNamespace = f.namespace == ""
		// The name is neither trimmed nor refused, because jobs may be running in that namespace.
		if strings.TrimRight(name, "\r\n") != name {
			p.Logger.Warn("the namespace ends in a line break, and so differs from the namespace without it; check "+NamespaceEnv+" or the flag on every host",
				"namespace", name)
		}
	}

	f.found = Namespace(p.Value(namespaceOption))
	return p, nil
}

// Namespace returns the namespace of the plugin that [Flags.Find] has returned.
func (f *Flags) Namespace() Namespace { return f.found }

// Namespace is the name of a namespace, for messages. It is empty if the plugin has no such option.
type Namespace string

// Phrase returns the noun phrase that stands for the namespace in a sentence.
func (n Namespace) Phrase() string {
	if n == "" {
		return "the namespace"
	}
	return fmt.Sprintf("the namespace %q", string(n))
}

// NoJobs returns the message for a namespace without jobs, with its remedy.
func (n Namespace) NoJobs() string {
	if n == "" {
		return "the store has no jobs; check -store and -config for a typo"
	}
	return n.Phrase() + " has no jobs; give the namespace of your jobs with -namespace or " + NamespaceEnv
}
