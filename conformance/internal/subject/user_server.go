package subject

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/link"
	"github.com/anarchon-go/anarchon/internal/harness/containers/engine"
)

// The suite never stops or reconfigures a user-supplied server. It can still inject connection
// faults, by routing the plugin's connections through a proxy.

// addresses matches a list of host:port addresses in an option value: in a URL, in a DSN such as
// user:secret@tcp(host:port)/name or user:secret@host:port/name, or on its own.
var addresses = regexp.MustCompile(`(?:[:@]//|@|tcp\(|^)((?:\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+):[0-9]{1,5}(?:,(?:\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+):[0-9]{1,5})*)(?:[/?;)]|$)`)

// serverAddress returns the single server address in the named option, or in any string option if
// option is empty. If there is no usable address, whyNot gives the reason. Both results are empty if
// option is empty and no option contains an address.
func serverAddress(config map[string]any, option string) (addr, whyNot string) {
	var found []string
	for name, value := range config {
		isSelected := option == "" || name == option
		if text, isText := value.(string); isText && isSelected {
			for _, m := range addresses.FindAllStringSubmatch(text, -1) {
				found = append(found, strings.Split(m[1], ",")...)
			}
		}
	}
	found = slices.Compact(found)

	switch {
	case len(found) == 1:
		return found[0], ""
	case len(found) > 1:
		return "", "the plugin's options name several servers, but the suite's proxy supports only one"
	case option != "":
		return "", fmt.Sprintf("the option %q must name the server but has no host:port: include the port", option)
	}
	return "", ""
}

// serverAddress is like the function [serverAddress] for the options that the plugin receives.
func (p *Plugin) serverAddress() (addr, whyNot string) {
	options, err := readOptions(p.config)
	if err != nil {
		return "", err.Error()
	}
	return serverAddress(options, p.variant.Server)
}

// probeTimeout limits the trial connection through a proxy.
const probeTimeout = 30 * time.Second

// probeProxy verifies that the plugin's traffic goes through a proxy when it is given the proxy's
// address. It returns the server's address, or the reason why a proxy cannot be used.
func (p *Plugin) probeProxy() (addr, whyNot string) {
	addr, whyNot = p.serverAddress()
	if addr == "" {
		return "", whyNot
	}

	proxy, err := link.New(addr)
	if err != nil {
		return "", err.Error()
	}
	defer proxy.Close()

	ctx, cancel := context.WithTimeout(context.Background(), probeTimeout)
	defer cancel()
	c, err := p.open(ctx, p.Launch("", nil).Config, map[string]string{addr: proxy.Addr()})
	if err != nil {
		return "", fmt.Sprintf("the plugin cannot open its store through the suite's proxy at %s, which forwards to %s: %v",
			proxy.Addr(), addr, err)
	}
	if err := c.Close(ctx); err != nil {
		return "", err.Error()
	}

	if proxy.Traffic().Delivered == 0 {
		return "", fmt.Sprintf("the plugin was given the suite's proxy instead of %s, but bypasses the proxy", addr)
	}
	return addr, ""
}

// After all processes are closed, the suite clears its namespaces and drops its fresh stores. It never
// drops the store that the user named, because a service may have started to use it during the run.

// storeKey identifies a store by the values of the options listed under "fresh".
func storeKey(v Variant, config map[string]any) string {
	var b strings.Builder
	for _, option := range slices.Sorted(maps.Keys(v.Fresh)) {
		fmt.Fprintf(&b, "%s=%v ", option, config[option])
	}
	return b.String()
}

// trackForCleanup records a configuration for clearOpened.
func (p *Plugin) trackForCleanup(config map[string]any) {
	p.mu.Lock()
	defer p.mu.Unlock()

	isTracked := slices.ContainsFunc(p.opened, func(c map[string]any) bool { return reflect.DeepEqual(c, config) })
	if !isTracked {
		p.opened = append(p.opened, config)
	}
}

// untrack undoes trackForCleanup.
func (p *Plugin) untrack(config map[string]any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.opened = slices.DeleteFunc(p.opened, func(c map[string]any) bool { return reflect.DeepEqual(c, config) })
}

// warnIfDataRemains warns, before the first check writes, if the suite cannot clear the user's store.
func (p *Plugin) warnIfDataRemains() {
	if !p.userSupplied || p.storesInTempDir() {
		return
	}

	const warning = "the suite's test data will remain in the store, so use a store that you can discard: "
	switch {
	case !p.variant.Clear:
		engine.Warnf(p.console, "%s", warning+"no "+SettingsFile+` beside the plugin has "tamper" and "clear: true"; `+
			"a bundled plugin has them if you name its source directory, such as ./plugins/redis")
	case !p.hasNamespaces:
		engine.Warnf(p.console, "%s", warning+"the plugin has no namespaces")
	}
}

// The cleanup as a whole has no time limit, because a run opens more than a hundred namespaces.
const (
	// clearStepTimeout limits the removal of one namespace or store.
	clearStepTimeout = 2 * time.Minute
	// unresponsiveAfter is how long all steps must fail before the cleanup is abandoned. One
	// timeout is not enough, because a lock may block only that namespace.
	unresponsiveAfter = 2 * clearStepTimeout
)

// clearOpened removes the suite's data from a user-supplied server and returns a message for each
// failure. It does not clear a namespace that the user specified.
func (p *Plugin) clearOpened() (complaints []string) {
	p.mu.Lock()
	opened := p.opened
	p.opened = nil
	p.mu.Unlock()
	if len(opened) == 0 || !p.variant.Clear {
		return nil
	}

	var steps []clearStep
	for _, config := range opened {
		freshStore, isFresh := p.createdStores[storeKey(p.variant, config)]
		namespace := config[namespaceOption]
		isUsersNamespace := namespace == p.config[namespaceOption] // nil is the default namespace
		switch {
		case isFresh:
			steps = append(steps, clearStep{config: config, what: kit.Drop, name: freshStore})
		case p.hasNamespaces && !isUsersNamespace: // without namespaces, clear could empty the user's store
			steps = append(steps, clearStep{config: config, what: kit.Clear, name: fmt.Sprint(namespace)})
		}
	}

	p.Prepare(context.Background(), kit.NeedTamper) // the build must not count against the first step
	return runClearSteps(steps, func(ctx context.Context, step clearStep) error {
		_, err := p.runTamper(ctx, step.config, step.what)
		return err
	})
}

// clearStep is the removal of one namespace or store.
type clearStep struct {
	config map[string]any // the plugin's options
	what   kit.Tampering  // kit.Clear or kit.Drop
	name   string         // of the namespace or the fresh store
}

// complaint returns the message for a step that failed with err.
func (s clearStep) complaint(err error) string {
	if s.what == kit.Drop {
		return fmt.Sprintf("the suite's test store %q remains on the server: %v", s.name, err)
	}
	return fmt.Sprintf("the suite's test data in namespace %q remains in the store: %v", s.name, err)
}

// runClearSteps calls remove for each step, until the store stops responding. It returns a message
// for each step that failed or was not attempted.
func runClearSteps(steps []clearStep, remove func(context.Context, clearStep) error) (complaints []string) {
	lastSuccess := time.Now()
	attempt := func(step clearStep) error {
		if time.Since(lastSuccess) >= unresponsiveAfter {
			return fmt.Errorf("the cleanup was abandoned, because no removal succeeded for %v", unresponsiveAfter)
		}

		ctx, cancel := context.WithTimeout(context.Background(), clearStepTimeout)
		defer cancel()
		err := remove(ctx, step)
		if err != nil && ctx.Err() != nil {
			return fmt.Errorf("the removal timed out after %v: %w", clearStepTimeout, err)
		}
		return err
	}

	for _, step := range steps {
		if err := attempt(step); err != nil {
			complaints = append(complaints, step.complaint(err))
			continue
		}
		lastSuccess = time.Now()
	}
	return complaints
}
