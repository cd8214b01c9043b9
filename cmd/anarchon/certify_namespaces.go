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

// ownNamespaces are where certify writes, so that no service meets what it leaves. Their
// names begin with that of the service's namespace, so that the policies and rights of
// that one are theirs too, where they go by a name's beginning.
type ownNamespaces struct {
	service string // the namespace of the service
	prefix  string
	named   bool // the plugin has namespaces
	made    map[string]storekit.Plugin
	refused map[string]bool // those that could not be opened, and may be there in part
}

// ownMark stands in the name of each of them.
const ownMark = "certify-"

func newOwnNamespaces(p inspected) *ownNamespaces {
	n := &ownNamespaces{
		service: p.value("namespace"), prefix: ownMark + store.NewClaimID().String()[:12], named: p.has("namespace"),
		made: map[string]storekit.Plugin{}, refused: map[string]bool{},
	}
	if prefixed := n.service + "-" + n.prefix; n.named && store.CheckName("namespace", prefixed+"-short") == nil {
		n.prefix = prefixed
	}
	return n
}

func (n *ownNamespaces) words() string {
	if !n.named {
		return fmt.Sprintf("the plugin has no namespaces: all that is written is of jobs that begin with %s, and stays", n.prefix)
	}
	return fmt.Sprintf("all that is written is in namespaces that begin with %s; they are removed at the end", n.prefix)
}

// open opens the plugin with a configuration, but in a namespace of ours. A store may
// refuse other settings than it was made with: each gets a suffix of its own.
func (n *ownNamespaces) open(ctx context.Context, p inspected, suffix string) (*opened, error) {
	if p.has("path") { // its store is a file, which is made only for who asks for it
		p = p.withDefault("create", "false")
	}
	if !n.named {
		return p.open(ctx)
	}
	p = p.with("namespace", n.prefix+suffix)
	n.made[n.prefix+suffix] = p.Plugin // also if it fails: it may have made a part
	o, err := p.open(ctx)
	if err != nil {
		n.refused[n.prefix+suffix] = true
		err = n.rightsRemedy(err)
	}
	return o, err
}

// rightsRemedy adds to the refusal of a right where it is needed: the user may have it for
// the namespace of the service.
func (n *ownNamespaces) rightsRemedy(err error) error {
	text := strings.ToLower(err.Error())
	for _, word := range []string{"noperm", "permission", "may not ", "lacks a right", "access_refused", "access refused"} {
		if strings.Contains(text, word) {
			start, _, _ := strings.Cut(n.prefix, ownMark)
			return fmt.Errorf("%w\ncertify writes into namespaces that begin with %s%s, and needs there the rights that a service has in its own; the store's page in docs/ names them", err, start, ownMark)
		}
	}
	return err
}

// removeAll removes what was made, also when the command was stopped, and names what it
// can't remove.
func (n *ownNamespaces) removeAll(ctx context.Context, out io.Writer) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()
	for _, name := range slices.Sorted(maps.Keys(n.made)) {
		if err := storekit.Remove(ctx, n.made[name]); err != nil {
			is := "is"
			if n.refused[name] {
				is = "may be"
			}
			fmt.Fprintf(out, "the namespace %s %s left behind: %v\nto try again: anarchon certify … -remove %s (with the same -plugin and -config)\n", name, is, err, name)
		}
	}
}

// removeNamed removes a namespace that an earlier certify left.
func removeNamed(ctx context.Context, out io.Writer, p inspected, name string) error {
	if !strings.Contains(name, ownMark) {
		return cli.Usagef("-remove is %q; it must be a namespace that certify made, with %q in its name: others may be a service's", name, ownMark)
	}
	if err := storekit.Remove(ctx, p.with("namespace", name).Plugin); err != nil {
		return err
	}
	_, err := fmt.Fprintf(out, "the namespace %s is removed\n", name)
	return err
}
