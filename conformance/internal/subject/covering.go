package subject

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/skip"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
)

// coveredElsewhere returns a reason for a skip that names another variant which injects the fault,
// or "" if there is none. No variant injects a fault into the user's own server.
func (p *Plugin) coveredElsewhere(fault ServerFault) string {
	if len(p.named) == 0 {
		return ""
	}
	settings, err := ReadSettings(filepath.Join(p.dir, SettingsFile))
	if err != nil {
		return ""
	}

	for _, name := range slices.Sorted(maps.Keys(settings.Variants)) {
		image, ok := settings.Variants[name].Covers(p.variant, fault, settings.Containers)
		if ok && name != p.about.Variant {
			return fmt.Sprintf(skip.NotCovered+"runs with -variant %s, on the image %s", name, image)
		}
	}
	return ""
}

// ServerFault is a fault that depends on the server's container.
type ServerFault int

const (
	SetClock    ServerFault = iota + 1 // the suite changes the server's clock
	SkewedClock                        // the server's clock is shifted from the start
	StalledDisk                        // the suite blocks the server's writes
)

// Covers reports whether v injects the fault into the same code as tested runs. If so, it also
// returns the image of v's server. specs are the containers of the file.
func (v Variant) Covers(tested Variant, fault ServerFault, specs map[string]containers.Spec) (image string, ok bool) {
	isSameCode := v.Kind == tested.Kind && maps.Equal(v.behavior(), tested.behavior())
	servers := v.servers(specs)
	if !isSameCode || len(servers) != 1 || !v.injects(fault, servers[0]) {
		return "", false
	}
	return servers[0].Image, true
}

// behavior returns the options that may select other code, such as a strategy. It omits the
// server's address, and durations such as the memory window.
func (v Variant) behavior() map[string]string {
	options := map[string]string{}
	for name, value := range v.Config {
		text := fmt.Sprint(value)
		_, err := time.ParseDuration(text)
		isDuration := err == nil && text != "0"
		if !isDuration && !strings.Contains(text, "${") {
			options[name] = text
		}
	}
	return options
}

// servers returns the containers that the options refer to.
func (v Variant) servers(specs map[string]containers.Spec) (servers []containers.Spec) {
	for name, spec := range specs {
		if strings.Contains(fmt.Sprint(v.Config), "${"+name+"}") {
			servers = append(servers, spec)
		}
	}
	return servers
}

func (v Variant) injects(fault ServerFault, server containers.Spec) bool {
	if v.excludes("crash") { // a change of the clock and the end of a stall both restart the server
		return false
	}

	switch fault {
	case SetClock: // one of its checks also freezes the server
		return len(server.Clock) > 0 && !v.excludes("clock") && !v.excludes("pause")
	case SkewedClock:
		// The file does not say whether a clock starts shifted, so only our own images are known to.
		isOwnImage := !strings.ContainsAny(server.Image, ":/")
		return isOwnImage && strings.HasSuffix(server.Image, "-clock") && !v.excludes("clock")
	case StalledDisk:
		return !server.Disk.None() && !v.excludes("disk")
	}
	return false
}

// excludes reports whether the variant's settings turn a fault off.
func (v Variant) excludes(fault string) bool {
	return v.Faults[fault] != "" || v.Inapplicable[fault] != ""
}
