package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/storekit"
)

// tempNamespaces tracks the namespaces that certify writes to, which keep its data apart from any
// service's. Their names start with the service's namespace, so that permissions and policies that
// match by prefix apply to them too.
type tempNamespaces struct {
	service string // the namespace of the service
	// common prefix of the temporary namespaces and of the probe's jobs
	prefix    string
	supported bool // the plugin supports namespaces
	created   map[string]storekit.Plugin
	failed    map[string]bool // namespaces that failed to open and may be partly created
}

// tempMarker is part of the name of every temporary namespace.
const tempMarker = "certify-"

func newTempNamespaces(p inspectedPlugin) *tempNamespaces {
	n := &tempNamespaces{
		service: p.value("namespace"), prefix: tempMarker + store.NewClaimID().String()[:12], supported: p.has("namespace"),
		created: map[string]storekit.Plugin{}, failed: map[string]bool{},
	}
	if prefixed := n.service + "-" + n.prefix; n.supported && store.CheckName("namespace", prefixed+"-short") == nil {
		n.prefix = prefixed
	}
	return n
}

func (n *tempNamespaces) notice() string {
	if !n.supported {
		return fmt.Sprintf("the plugin has no namespaces: certify writes jobs whose names start with %s and does not remove them", n.prefix)
	}
	return fmt.Sprintf("certify writes only to namespaces that start with %s and removes them at the end", n.prefix)
}

// open opens p in a temporary namespace. Each configuration needs a different suffix, because a
// store may reject settings other than those it was created with.
func (n *tempNamespaces) open(ctx context.Context, p inspectedPlugin, suffix string) (*openedStore, error) {
	if p.has("path") { // a database file is created only if the user requests it
		p = p.withDefault("create", "false")
	}
	if !n.supported {
		return p.open(ctx)
	}
	p = p.with("namespace", n.prefix+suffix)
	n.created[n.prefix+suffix] = p.Plugin // recorded first, because a failed open may create part of the namespace
	o, err := p.open(ctx)
	if err != nil {
		n.failed[n.prefix+suffix] = true
		err = n.addPermissionHint(err)
	}
	return o, err
}

// addPermissionHint extends a permission error with the namespaces that certify needs. The user may
// have permissions only for the service's own namespace.
func (n *tempNamespaces) addPermissionHint(err error) error {
	text := strings.ToLower(err.Error())
	for _, word := range []string{"noperm", "permission", "privilege", "may not ", "lacks a right", "access_refused", "access refused"} {
		if strings.Contains(text, word) {
			start, _, _ := strings.Cut(n.prefix, tempMarker)
			return fmt.Errorf("%w\ncertify writes to namespaces that start with %s%s and needs the same permissions there as a service needs in its own; the store's page in docs/ lists them", err, start, tempMarker)
		}
	}
	return err
}

// removeAll removes the temporary namespaces, even if ctx is canceled, and reports any that it
// cannot remove.
func (n *tempNamespaces) removeAll(ctx context.Context, out io.Writer) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	for _, name := range slices.Sorted(maps.Keys(n.created)) {
		if err := storekit.Remove(ctx, n.created[name]); err != nil {
			is := "is"
			if n.failed[name] {
				is = "may be"
			}
			fmt.Fprintf(out, "the namespace %s %s left behind: %v\nto try again: anarchon certify … -remove %s (with the same -plugin and -config)\n", name, is, err, name)
		}
	}
}

// removeLeftover removes a namespace left by an earlier certify.
func removeLeftover(ctx context.Context, out io.Writer, p inspectedPlugin, name string) error {
	if !strings.Contains(name, tempMarker) {
		return cli.Usagef("-remove is %q; it must be a namespace created by certify, with %q in its name, because any other may belong to a service", name, tempMarker)
	}
	if err := storekit.Remove(ctx, p.with("namespace", name).Plugin); err != nil {
		return err
	}
	_, err := fmt.Fprintf(out, "removed namespace %s\n", name)
	return err
}
