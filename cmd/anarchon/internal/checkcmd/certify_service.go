package checkcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/storeflags"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/emptystore"
)

// serviceCheck is the result of doctor's checks of a service's namespace.
type serviceCheck struct {
	plugin storeflags.Plugin // selects the namespace
	report DoctorReport      // valid if err is nil
	err    error
}

// errCannotInspect is the result for a plugin that cannot open a namespace without creating it.
var errCannotInspect = errors.New("the plugin lacks the option namespace or create")

func (s serviceCheck) namespace() string { return s.plugin.Value("namespace") }

// exists reports whether the namespace was opened and read.
func (s serviceCheck) exists() bool { return s.err == nil && !s.report.empty }

// isConclusive reports whether the namespace was either read or found unsuitable.
func (s serviceCheck) isConclusive() bool { return s.exists() || isUnsuitable(s.err) }

// wasRefused reports whether the store responded, and the namespace could not be opened although it
// may exist.
func (s serviceCheck) wasRefused() bool {
	if isUnsuitable(s.err) {
		return true
	}

	isOpenError := errors.As(s.err, new(openError))
	isPermanent := errors.Is(s.err, store.ErrNotApplied) && !errors.Is(s.err, store.ErrUnavailable)
	return isOpenError && isPermanent && !storeflags.IsMissingStore(s.err)
}

// checkService makes doctor's checks of the namespace that the plugin's options select. If that is
// only the plugin's default, it also checks the namespace that the environment names, which anarchon
// cron would use and a Go service would not. It returns the check that decides the verdict.
func (c *certification) checkService(ctx context.Context, plugin storeflags.Plugin) serviceCheck {
	if !plugin.Has("namespace") || !plugin.Has("create") {
		return serviceCheck{plugin: plugin, err: errCannotInspect}
	}
	if mayCreate(plugin) {
		plugin = plugin.Without("create") // create=true applies only to the temporary namespaces
	}

	selected := c.checkNamespace(ctx, plugin)
	if mayCreate(plugin) {
		// doctor accepts a read-only user, but certify is given the service's own.
		selected.report.CantStart = append(selected.report.CantStart, writeDenials(selected.report.description)...)
	}

	name := os.Getenv(storeflags.NamespaceEnv)
	namesAnother := c.RequestedNamespace() == "" && name != "" && name != selected.namespace()
	hasFailed := isUnsuitable(selected.err) || (selected.exists() && selected.report.verdict() != nil)
	if !namesAnother || hasFailed || errors.Is(selected.err, store.ErrUnavailable) {
		return selected
	}

	fromEnv := c.checkNamespace(ctx, plugin.With("namespace", name))
	switch {
	case fromEnv.isConclusive(), len(fromEnv.report.CantStart) > 0:
		return fromEnv
	case fromEnv.err == nil, storeflags.IsMissingStore(fromEnv.err):
		c.warnf("$%s names the namespace %q, which no service has used; check it for a typo", storeflags.NamespaceEnv, name)
	default:
		c.warnf("$%s names the namespace %q, which cannot be read: %v", storeflags.NamespaceEnv, name, fromEnv.err)
	}
	return selected
}

// checkNamespace makes doctor's checks of one namespace, and records its name for the report.
func (c *certification) checkNamespace(ctx context.Context, plugin storeflags.Plugin) serviceCheck {
	s := serviceCheck{plugin: plugin}
	s.report, s.err = examine(ctx, plugin, c.jobs)
	if s.isConclusive() {
		c.checked = append(c.checked, s.namespace())
	}
	return s
}

// writeDenials returns the store's warnings that its user lacks a permission that a service needs.
func writeDenials(d store.Description) (denials []string) {
	for _, w := range d.Warnings {
		isDenial := strings.Contains(w, emptystore.CannotRunJobs) || strings.Contains(w, emptystore.MayNotRunJobs)
		if isDenial && !strings.HasPrefix(w, emptystore.CannotStart) {
			denials = append(denials, w)
		}
	}
	return denials
}

// describeChecked returns the line of the report that says which of the service's data it covers.
func (c *certification) describeChecked() string {
	switch {
	case len(c.checked) == 1:
		return fmt.Sprintf("Checked: the service's namespace %q.", c.checked[0])
	case len(c.checked) == 2:
		return fmt.Sprintf("Checked: the default namespace %q, and %q from $%s.", c.checked[0], c.checked[1], storeflags.NamespaceEnv)
	case errors.Is(c.service.err, errCannotInspect):
		return fmt.Sprintf("Not checked: no namespace of a service was read, because %v.", errCannotInspect)
	case c.service.wasRefused():
		return fmt.Sprintf("Not checked: no namespace of a service was read, because %q cannot be opened.", c.service.namespace())
	}
	return fmt.Sprintf("Not checked: no namespace of a service was read, because %q does not exist. "+
		"If a service uses this server, give its namespace with -namespace.", c.service.namespace())
}

// createOnlyIfNeeded returns p with the value of the option create that the temporary namespaces
// need. Where each namespace has its own keys or streams, that is true, even if the service runs with
// create=false. Where namespaces share tables, it is false, so that the service's tables are not upgraded.
func (n *tempNamespaces) createOnlyIfNeeded(ctx context.Context, p storeflags.Plugin) storeflags.Plugin {
	if !n.supported || !p.Has("create") || p.Has("path") { // open handles a database file
		return p
	}

	_, err := p.With("namespace", n.prefix).With("create", "false").Describe(ctx)
	return p.With("create", strconv.FormatBool(err != nil))
}
