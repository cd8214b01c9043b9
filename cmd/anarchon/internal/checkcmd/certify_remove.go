package checkcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/storeflags"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/storekit"
)

// cleanupTimeout bounds the verification of Remove, and separately the removal of all namespaces.
const cleanupTimeout = time.Minute

// errUnsafeRemove means that Remove deleted a namespace other than the one that it was given.
var errUnsafeRemove = errors.New("the plugin's Remove is unsafe")

// cleanUp removes the temporary namespaces, even if ctx is canceled, and reports those that remain.
// The only error that it returns is errUnsafeRemove.
func (n *tempNamespaces) cleanUp(ctx context.Context, p storeflags.Plugin, out io.Writer) error {
	ctx = context.WithoutCancel(ctx)
	switch {
	case len(n.created) == 0:
		return nil
	case !n.connected:
		clear(n.created) // the store was never reached, so there is nothing to remove or to report
		return nil
	case !n.trust.allowsRemove() && n.isShort:
		fmt.Fprintf(out, "the namespaces that start with %s are left behind\n", n.prefix)
		return nil
	case !n.trust.allowsRemove():
		n.reportKept(out, "certify does not call Remove on a plugin without a certificate that tests it, "+
			"because a faulty Remove could delete a service's data; "+howToAllowRemove)
		return nil
	}

	if err := n.checkRemove(ctx, p, out); err != nil {
		n.reportKept(out, err.Error())
		if errors.Is(err, errUnsafeRemove) {
			return err
		}
		if n.storeClause != "" { // the complete report has the command at its start
			fmt.Fprintln(out, n.removeAdvice(tryAgain))
		}
		return nil
	}

	n.removeAll(ctx, out)
	return nil
}

// checkRemove verifies Remove and returns an error if certify must not rely on it. A bundled plugin
// is relied on even if the verification has no result, because a store that is too full for two
// more namespaces still needs its cleanup.
func (n *tempNamespaces) checkRemove(ctx context.Context, p storeflags.Plugin, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()

	err := n.verifyRemove(ctx, p)
	if err == nil || errors.Is(err, errUnsafeRemove) {
		return err
	}

	err = fmt.Errorf("could not verify that Remove deletes only the named namespace: %w", err)
	if !n.trust.bundled {
		return err
	}
	fmt.Fprintln(out, err)
	return nil
}

// verifyRemove claims a slot in each of two new namespaces, removes the first namespace, and checks
// that only the first has forgotten its slot. The second name extends the first, which exposes a
// Remove that matches by prefix.
func (n *tempNamespaces) verifyRemove(ctx context.Context, p storeflags.Plugin) error {
	begin := time.Now()
	var memory store.Memory

	// claim uses a new plugin process each time, because a process may cache its grants.
	claim := func(suffix string) (won bool, err error) {
		opened, err := n.open(ctx, p, suffix)
		if err != nil {
			return false, err
		}
		defer opened.Close()
		memory = opened.Description.Memory
		return claimSlot(ctx, opened, n.prefix, begin.UnixMilli())
	}

	for _, step := range []struct {
		suffix  string
		wantWon bool
	}{
		{suffix: removedSuffix, wantWon: true},
		{suffix: keptSuffix, wantWon: true},
		{suffix: keptSuffix, wantWon: false}, // without a Remove, the slot is remembered
	} {
		won, err := claim(step.suffix)
		if err != nil {
			return err
		}
		if won != step.wantWon {
			return fmt.Errorf("before Remove, a claim in the namespace %s returned won=%t; want %t", n.prefix+step.suffix, won, step.wantWon)
		}
	}

	deletedTooMuch := fmt.Errorf("%w: removing the namespace %s also deleted the runs of %s; "+
		"check whether the namespace %q and others in this store lost their data",
		errUnsafeRemove, n.prefix+removedSuffix, n.prefix+keptSuffix, n.service)

	// A Remove that returns an error may still have deleted too much, so check before reporting it.
	removeErr := removeNamespace(ctx, n.created[n.prefix+removedSuffix])
	switch won, err := claim(keptSuffix); {
	case storeflags.IsMissingStore(err):
		return deletedTooMuch
	case err != nil:
		return errors.Join(removeErr, err)
	case won && memory.Window > 0 && time.Since(begin) >= memory.Window:
		return fmt.Errorf("the test took longer than the memory window of %v", memory.Window)
	case won:
		return deletedTooMuch
	case removeErr != nil:
		return removeErr
	}

	won, err := claim(removedSuffix)
	if err == nil && !won {
		err = fmt.Errorf("the namespace %s still has its run after Remove reported success", n.prefix+removedSuffix)
	}
	return err
}

// claimSlot claims a slot and reports whether the store granted it.
func claimSlot(ctx context.Context, s store.Store, claimant string, slot int64) (won bool, err error) {
	answer, err := s.Claim(ctx, store.ClaimRequest{
		Job:         "remove",
		Slot:        slot,
		ID:          store.NewClaimID(),
		Instance:    claimant,
		Reason:      store.ReasonScheduled,
		Lease:       time.Hour,
		MaxEarly:    time.Hour,
		MaxLate:     24 * time.Hour,
		Overlap:     store.OverlapAllow,
		MaxAttempts: 1,
		HistorySize: 1,
	})
	return answer.Verdict == store.VerdictWon, err
}

// removeNamespace calls Remove, and calls it again if a signal ended the plugin. A plugin that removes
// a namespace is in this process's group, so it receives the terminal's SIGHUP and Ctrl-C too.
func removeNamespace(ctx context.Context, p storekit.Plugin) error {
	err := storekit.Remove(ctx, p)
	var exit *exec.ExitError
	if errors.As(err, &exit) && !exit.Exited() {
		return storekit.Remove(ctx, p)
	}
	return err
}

// remaining returns the names of the temporary namespaces that have not been removed.
func (n *tempNamespaces) remaining() []string { return slices.Sorted(maps.Keys(n.created)) }

// removeAll removes the temporary namespaces and reports any that it cannot remove.
func (n *tempNamespaces) removeAll(ctx context.Context, out io.Writer) {
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()

	for _, name := range n.remaining() {
		if err := removeNamespace(ctx, n.created[name]); err != nil {
			fmt.Fprintf(out, "%s: %v\n", n.leftBehind(name), err)
			continue
		}
		delete(n.created, name)
	}

	if len(n.created) > 0 {
		fmt.Fprintln(out, n.removeAdvice(tryAgain))
	}
}

// reportKept names the namespaces that certify does not try to remove, and gives the reason.
func (n *tempNamespaces) reportKept(out io.Writer, reason string) {
	for _, name := range n.remaining() {
		fmt.Fprintln(out, n.leftBehind(name))
	}
	fmt.Fprintf(out, "%s\nyou can delete temporary namespaces with the store's own tools\n", reason)
}

func (n *tempNamespaces) leftBehind(name string) string {
	if n.opened[name] {
		return "the namespace " + name + " is left behind"
	}
	return "the namespace " + name + " may be left behind"
}

// removeLeftover removes a namespace left by an earlier certify. If name is the prefix that the
// earlier certify printed, it removes all the namespaces of that certify.
func (n *tempNamespaces) removeLeftover(ctx context.Context, out, progress io.Writer, p storeflags.Plugin, name string) error {
	if !strings.Contains(name, tempMarker) {
		return cli.Usagef("-remove is %q; it must be a namespace created by certify, with %q in its name, "+
			"because any other may belong to a service", name, tempMarker)
	}

	if !n.trust.allowsRemove() {
		// -remove is itself a request to call Remove, so a missing certificate does not refuse it.
		fmt.Fprintf(progress, "warning: the plugin %s has no conformance certificate; "+
			"if its Remove is faulty, -remove can delete a service's data\n", p.Info.Name)
	}

	if n.supported {
		if err := n.checkRemove(ctx, p, progress); err != nil {
			if n.connected {
				n.reportKept(progress, "certify does not rely on this plugin's Remove")
			}
			return err
		}
		if n.connected {
			defer n.removeAll(context.WithoutCancel(ctx), progress)
		}
	}

	names := []string{name}
	removed := name
	if tempPrefixPattern.MatchString(name) {
		names = possibleNamespaces(name, p.Info.Options)
		removed += " and the temporary namespaces that start with it"
	}

	for _, namespace := range names {
		if err := removeWithAnyOptions(ctx, p.With("namespace", namespace)); err != nil {
			return err
		}
	}

	_, err := fmt.Fprintf(out, "removed namespace %s, if present in this store\n", removed)
	return err
}

// removeWithAnyOptions removes a namespace that may have been created with another memory window than
// p has. Redis refuses such a namespace, except with create=false, which adopts the stored options.
// That is only the second attempt, because create=false fails for a namespace that does not exist.
func removeWithAnyOptions(ctx context.Context, p storeflags.Plugin) error {
	err := removeNamespace(ctx, p.Plugin)
	if err == nil || !p.Has("create") {
		return err
	}

	if retryErr := removeNamespace(ctx, p.With("create", "false").Plugin); retryErr != nil {
		return err
	}
	return nil
}
