package storeflags

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/stores/storeurl"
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
		if err := f.refuseLineBreak(); err != nil {
			return p, err
		}
		p = p.With(namespaceOption, name)
		p.hasEnvNamespace = f.namespace == ""
	}

	f.found = Namespace(p.Value(namespaceOption))
	return p, nil
}

// refuseLineBreak returns an error if the namespace of -namespace or NamespaceEnv ends in a line
// break. -config accepts any name, so that the jobs in such a namespace stay within reach.
func (f *Flags) refuseLineBreak() error {
	name := f.RequestedNamespace()
	text, lineBreak := storeurl.CutLineBreak(name)
	if lineBreak == "" || f.config[namespaceOption] != "" {
		return nil
	}

	source := NamespaceEnv
	if f.namespace != "" {
		source = "-namespace"
	}
	shellName := textutil.ShellWord(text) + "$" + strings.ReplaceAll(strconv.Quote(lineBreak), `"`, "'")
	return cli.Usagef("%s is %q, which ends in a line break\n"+
		"if jobs already run under this name, keep their history and pauses with\n"+
		"  -config namespace=%s\n"+
		"otherwise remove the line break", source, name, shellName)
}

// sharedNamespace returns the default namespace of a server, or "" if the store is not a server or
// the configuration names a namespace.
func (p Plugin) sharedNamespace() string {
	if !p.isUnset(namespaceOption) {
		return ""
	}

	defaults := map[string]string{}
	for _, o := range p.Info.Options {
		defaults[o.Name] = o.Default
	}
	return storeurl.SharedNamespace(defaults)
}

// WithDefaultNamespace returns p with its default namespace spelled out where storekit.Open would
// otherwise refuse p. It is for every command but cron, which runs the user's jobs.
func (p Plugin) WithDefaultNamespace() Plugin {
	if shared := p.sharedNamespace(); shared != "" {
		return p.With(namespaceOption, shared)
	}
	return p
}

// RequireNamespace returns an error if a crontab would run on a server without a namespace.
func (p Plugin) RequireNamespace() error {
	shared := p.sharedNamespace()
	if shared == "" {
		return nil
	}
	return cli.Usagef("a crontab on a server needs -namespace or %s\n"+
		"if it already runs without one, give -namespace %s, which keeps its\n"+
		"history and pauses; otherwise choose a name that nothing else on the server uses",
		NamespaceEnv, textutil.ShellWord(shared))
}

// CheckCronNamespace returns the error with which anarchon cron would refuse the namespace, and opens
// no store. A crontab is often checked on a machine that lacks the plugin or the file with the URL, so
// CheckCronNamespace needs them only if a store is given without a namespace.
func (f *Flags) CheckCronNamespace(ctx context.Context) error {
	if f.RequestedNamespace() != "" || !f.Given() {
		return f.refuseLineBreak()
	}

	if err := f.resolve(); err != nil {
		return err
	}
	if !f.IsOnServer() {
		return nil
	}

	p, err := f.Find(ctx)
	if err != nil {
		return err
	}
	return p.RequireNamespace()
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
