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

	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/link"
)

// A server that the plugin's options name, and the suite did not start, is left alone.
// But the connections to it are the suite's: they go through a proxy of its own.

// addresses are where options name servers: host:port, after the user's name if there is
// one, in a URL or as in user:secret@tcp(host:port)/name, or alone.
var addresses = regexp.MustCompile(`(?:://(?:[^/@\s]*@)?|tcp\(|^)((?:\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+):[0-9]{1,5}(?:,(?:\[[0-9A-Fa-f:.]+\]|[A-Za-z0-9._-]+):[0-9]{1,5})*)(?:[/?)]|$)`)

// serverOf returns the address of the one server that the options name: those of the
// name given, or, without one, all that are texts. none says why there is none.
func serverOf(config map[string]any, option string) (addr, none string) {
	var found []string
	for name, value := range config {
		if text, isText := value.(string); isText && (option == "" || name == option) {
			for _, m := range addresses.FindAllStringSubmatch(text, -1) {
				found = append(found, strings.Split(m[1], ",")...)
			}
		}
	}
	switch found = slices.Compact(found); {
	case len(found) == 1:
		return found[0], ""
	case len(found) > 1:
		return "", "the plugin's options name several servers, and the suite's proxy can stand before one only"
	case option != "":
		return "", fmt.Sprintf("the option %q, which is to name the server, has no host:port: write the port, too", option)
	}
	return "", ""
}

// probeLimit bounds the first opening over a proxy.
const probeLimit = 30 * time.Second

// reach returns the address of the server that the options name, if the plugin really
// reaches it over a proxy; else why not.
func (p *Plugin) reach() (addr, none string) {
	addr, none = serverOf(p.config, p.variant.Server)
	if addr == "" {
		return "", none
	}
	way, err := link.New(addr)
	if err != nil {
		return "", err.Error()
	}
	defer way.Close()
	ctx, cancel := context.WithTimeout(context.Background(), probeLimit)
	defer cancel()
	c, err := p.open(ctx, p.Launch("", nil).Config, map[string]string{addr: way.Addr()})
	if err != nil {
		return "", fmt.Sprintf("the plugin does not open its store over the suite's proxy, %s in the place of %s: %v", way.Addr(), addr, err)
	}
	if err := c.Close(ctx); err != nil {
		return "", err.Error()
	}
	if way.Traffic().Delivered == 0 {
		return "", fmt.Sprintf("the plugin was given the suite's proxy in the place of %s, and goes past it", addr)
	}
	return addr, ""
}

// A server that the suite did not start is left as it was: whatever was opened there
// is cleared when all processes are closed.

// lookBefore sees if the store that the user named is there already. One that is not
// may be removed whole.
func (p *Plugin) lookBefore(ctx context.Context) {
	p.made = map[string]bool{}
	if !p.variant.Clear || len(p.variant.Fresh) == 0 {
		return // or a store is a namespace
	}
	lines, err := p.runTamper(ctx, p.config, kit.Dump)
	p.made[storeOf(p.variant, p.config)] = err == nil && len(lines) == 0
}

// storeOf tells stores apart: by the options that make one fresh.
func storeOf(v Variant, config map[string]any) string {
	var b strings.Builder
	for _, option := range slices.Sorted(maps.Keys(v.Fresh)) {
		fmt.Fprintf(&b, "%s=%v ", option, config[option])
	}
	return b.String()
}

// remember keeps a configuration, to be cleared.
func (p *Plugin) remember(config map[string]any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.ContainsFunc(p.opened, func(c map[string]any) bool { return reflect.DeepEqual(c, config) }) {
		p.opened = append(p.opened, config)
	}
}

// clearLacks says why what was left can't be removed.
func (v Variant) clearLacks() string {
	if len(v.Tamper) == 0 {
		return `the plugin's settings name no program that removes it ("tamper", with "clear: true")`
	}
	return `the plugin's settings don't say that the program of "tamper" removes it when its argument is clear or drop; teach it that, and set "clear: true"`
}

// clearLimit bounds the clearing of all that was opened.
const clearLimit = 2 * time.Minute

// clear removes what was left on a server that the user named, and says what could not
// be removed. A namespace that the user named is left alone.
func (p *Plugin) clear() (complaints []string) {
	p.mu.Lock()
	opened := p.opened
	p.opened = nil
	p.mu.Unlock()
	if len(opened) == 0 {
		return nil
	}
	if !p.variant.Clear {
		p.logger.Warn("what the suite wrote is left in the store: " + p.variant.clearLacks())
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), clearLimit)
	defer cancel()
	for _, config := range opened {
		what := kit.Clear
		if p.made[storeOf(p.variant, config)] {
			what = kit.Drop
		} else if p.own == "" && config[namespaceOption] == p.config[namespaceOption] {
			continue
		}
		if _, err := p.runTamper(ctx, config, what); err != nil {
			complaints = append(complaints, fmt.Sprintf("what the suite wrote into the namespace %q is left in the store: %v", config[namespaceOption], err))
		}
	}
	return complaints
}
