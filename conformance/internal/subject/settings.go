package subject

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/skip"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/textutil"
	"github.com/anarchon-go/anarchon/internal/base/yamlkeys"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
)

// SettingsFile is the name of the file that configures how the suite runs a plugin. The
// file is in the plugin's directory, or next to its binary:
//
//	program: plugin.py       # executable of a plugin that is not written in Go; optional
//	containers:              # the servers that variants may use; optional
//	  cache:
//	    image: redis-8.8     # a name from conformance/images, or any image reference
//	    port: 6379
//	    command: [redis-server, --appendonly, "yes"]
//	    entrypoint: [sh]     # overrides the image's entrypoint; optional
//	    env: {NAME: value}
//	    files: {/etc/cache.conf: "text"}
//	    tmpfs: {/small: "size=16m"}
//	    ready: Ready to accept connections
//	    space:               # commands that exhaust and restore space; optional
//	      take: [redis-cli, CONFIG, SET, maxmemory, "1"]
//	      give: [redis-cli, CONFIG, SET, maxmemory, "0"]
//	    connections: {idle: 1100} # how to exhaust connections; optional
//	    disk: {preload: true} # how to stall the disk; optional
//	    clock: [set-clock]   # command that sets the server's clock; optional
//	variants:
//	  default:
//	    kind: lease          # what the plugin must declare; optional
//	    config:              # the plugin's options
//	      path: ${tmp}/store.db
//	      url: redis://${cache}/0
//	    server: url          # the option with the server's address, if ambiguous; optional
//	    faults:              # faults that cannot be injected, with reasons; optional
//	      crash: it keeps its data in memory
//	    inapplicable:        # faults that cannot affect the backend, with reasons; optional
//	      clock: the server has no clock that the plugin reads
//	    fresh:               # options for a new, unused store; optional
//	      path: ${tmp}/${fresh}.db
//	    tamper: [./tamper]   # a program that modifies the store directly; optional
//	    damage: true         # the tamper program can corrupt records; optional
//	    clear: true          # the tamper program can remove a namespace or store; optional
//	    small:               # options for a store on a small file system; optional
//	      path: ${small}/store.db
//
// ${tmp} is a temporary directory that is removed after the run. ${cache} is the host:port
// of the container named cache, which is started only if the configuration refers to it. In
// another container's env, ${cache.ip} is its address on the container network.
//
// User-supplied options override the variant's, so with -config url=… no container is
// started. The suite never stops or reconfigures such a server. To inject connection faults,
// it replaces the host:port in the URL or DSN by the address of a proxy. It clears its test
// data from the server at the end, but never drops the store that the user named.
//
// To exhaust space or connections, the suite either runs the take command in the container
// (and later the give command), or opens the given number of idle connections. A file-based
// store runs out of space on ${small}, a tmpfs that requires root on Linux.
//
// To stall the disk, the suite either preloads a library that blocks the server's writes, or runs
// the command given as "disk: {stall: [...]}" in the container. See [containers.Disk].
//
// The clock command runs in the container with one extra argument, such as +3600 or -3600:
// the seconds by which the server's clock must be ahead of the local clock after its next start.
//
// The keys of faults and inapplicable are link, pause, crash, space, connections, clock and disk.
// The verdict lists the checks of the former as not covered, and quotes the reasons of the latter.
//
// ${fresh} is a new unique name. Without a fresh section, that name is used as the namespace
// option. Unless the fresh section selects a new store, by using ${fresh} in an option other than
// namespace, the checks that tamper are not covered if the tamper program's dump of one namespace
// shows another. A fresh or small section that refers to a container is ignored unless the
// configuration starts that container.
//
// The tamper program is a command or a directory of Go source. It runs in the directory of the
// settings file, and ANARCHON_PLUGIN_WORKDIR holds the plugin's working directory, which is the
// suite's. The program receives the plugin's options as JSON on standard input, and one extra
// argument: dump, unknown or newer; damage if damage is true; clear or drop if clear is true.
// An option that was given as @FILE holds the file's contents. See [kit.Tampering].
const SettingsFile = "conformance.yaml"

// Settings are the contents of a [SettingsFile].
type Settings struct {
	Program    string // executable, relative to the file; empty: the directory is built by go build
	Containers map[string]containers.Spec
	Variants   map[string]Variant
}

// Variant is one configuration in which the plugin is tested.
type Variant struct {
	Kind   store.Kind     // the kind that the plugin must declare; 0 allows any
	Server string         // the option that holds the server's host:port; empty searches all options
	Config map[string]any // the plugin's options, which may contain placeholders
	// Faults maps each fault that cannot be injected to the reason.
	Faults map[string]string
	// Inapplicable maps each fault that cannot affect the backend to the reason.
	Inapplicable map[string]string
	Fresh        map[string]any // options for a new, unused store
	Tamper       []string       // the command that modifies the store directly, bypassing the plugin
	Damage       bool           // Tamper can corrupt stored records
	Clear        bool           // Tamper can remove the suite's data from a user-supplied server
	Small        map[string]any // options of a store on a small file system
}

// defaultVariant is selected when there are several variants and the user names none.
const defaultVariant = "default"

// ReadSettings reads a settings file. A missing one means one variant without
// options.
func ReadSettings(path string) (Settings, error) {
	b, err := textutil.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return Settings{Variants: map[string]Variant{defaultVariant: {}}}, nil
	}
	if err != nil {
		return Settings{}, err
	}

	s, err := ParseSettings(b)
	if err != nil {
		return Settings{}, fmt.Errorf("%s: %w", path, err)
	}
	return s, nil
}

// ParseSettings reads the contents of a settings file. Unknown keys are refused.
func ParseSettings(b []byte) (Settings, error) {
	doc, err := yamlkeys.Document(b)
	if err != nil {
		return Settings{}, err
	}
	if doc == nil {
		return Settings{}, errors.New("the file is empty; it must name at least one variant")
	}

	var s Settings
	if err := yamlkeys.Into(doc, &s); err != nil {
		return s, err
	}
	return s, s.check()
}

// check validates the parsed settings.
func (s Settings) check() error {
	if s.Program != "" && !filepath.IsLocal(s.Program) {
		return fmt.Errorf("program is %q; it must be the name of a file in this directory or below", s.Program)
	}

	for _, name := range slices.Sorted(maps.Keys(s.Containers)) {
		if err := s.checkContainer(name, s.Containers[name]); err != nil {
			return err
		}
	}

	if len(s.Variants) == 0 {
		return errors.New("there is no variant; name at least one below \"variants\"")
	}
	for _, name := range slices.Sorted(maps.Keys(s.Variants)) {
		v := s.Variants[name]
		err := cmp.Or(
			s.checkPlaceholders(v.Config),
			s.checkPlaceholders(v.Fresh, freshName),
			s.checkPlaceholders(v.Small, smallName),
			v.checkFaults(),
		)
		if err != nil {
			return fmt.Errorf("variant %q: %w", name, err)
		}
	}
	return nil
}

// diskFault is the key for a stalled disk, which has no [kit.Needs] of its own.
const diskFault = "disk"

// faultKeys are the valid keys of Variant.Faults and Variant.Inapplicable.
var faultKeys = []string{
	kit.NeedLink.String(), kit.NeedPause.String(), kit.NeedCrash.String(), kit.NeedSpace.String(), kit.NeedConnections.String(),
	kit.NeedClock.String(), diskFault,
}

// checkFaults validates Faults and Inapplicable.
func (v Variant) checkFaults() error {
	check := func(section string, reasons map[string]string, claim string) error {
		for _, fault := range slices.Sorted(maps.Keys(reasons)) {
			switch {
			case !slices.Contains(faultKeys, fault):
				return fmt.Errorf("%s: unknown key %q; known are %s", section, fault, strings.Join(faultKeys, ", "))
			case reasons[fault] == "":
				return fmt.Errorf("%s: the value of %s must be the reason why that fault %s", section, fault, claim)
			case v.Faults[fault] != "" && v.Inapplicable[fault] != "":
				return fmt.Errorf("%s is listed under both faults and inapplicable; keep only one of them", fault)
			}
		}
		return nil
	}

	return cmp.Or(
		check("faults", v.Faults, "cannot be injected"),
		check("inapplicable", v.Inapplicable, "cannot affect the backend"),
	)
}

// skipReason returns the reason for skipping the checks of a fault that the variant lists, or "".
func (v Variant) skipReason(fault string) string {
	if reason := v.Inapplicable[fault]; reason != "" {
		return kit.DeclaredInapplicable + strings.Join(strings.Fields(reason), " ")
	}
	if reason := v.Faults[fault]; reason != "" {
		return skip.NotCovered + reason
	}
	return ""
}

// Pick returns the named variant. If name is empty, it returns the only variant, or else the one
// named "default".
func (s Settings) Pick(name string) (string, Variant, error) {
	if name == "" {
		name = defaultVariant
		if len(s.Variants) == 1 {
			name = slices.Collect(maps.Keys(s.Variants))[0]
		}
	}

	v, ok := s.Variants[name]
	if !ok {
		known := slices.Sorted(maps.Keys(s.Variants))
		return "", Variant{}, choiceError("there is no variant %q; known are %s", name, strings.Join(known, ", "))
	}
	return name, v, nil
}

const ipSuffix = ".ip"

// checkContainer validates one container of the settings file.
func (s Settings) checkContainer(name string, spec containers.Spec) error {
	if name == tmpName || strings.ContainsAny(name, ".${}") {
		return fmt.Errorf("%q is not a valid container name", name)
	}
	if spec.Image == "" || spec.Port < 1 || spec.Port > 65535 {
		return fmt.Errorf("container %q needs an image and a port from 1 to 65535", name)
	}

	for _, shortage := range []containers.Shortage{spec.Space, spec.Connections} {
		hasCommands := len(shortage.Take) > 0 && len(shortage.Give) > 0
		lacksOneCommand := !hasCommands && len(shortage.Take)+len(shortage.Give) > 0
		hasBothMethodsOrNeither := !shortage.None() && hasCommands == (shortage.Idle > 0)
		if hasBothMethodsOrNeither || lacksOneCommand {
			return fmt.Errorf("container %q: a shortage needs the commands take and give, or a number of idle connections", name)
		}
	}

	if spec.Disk.Preload && len(spec.Disk.Stall) > 0 {
		return fmt.Errorf("container %q: disk has both preload and stall; keep only one of them", name)
	}

	for _, value := range spec.Env {
		for _, p := range placeholders(value) {
			other, hasSuffix := strings.CutSuffix(p, ipSuffix)
			_, isDefined := s.Containers[other]
			if !hasSuffix || !isDefined || other == name {
				return fmt.Errorf("container %q: unknown placeholder in %q; write ${NAME.ip} for another container's address", name, value)
			}
		}
	}
	return nil
}

// placeholder is ${name} in a value of the settings file.
var placeholder = regexp.MustCompile(`\$\{([^}]*)\}?`)

const tmpName = "tmp"

// checkPlaceholders rejects unknown placeholders in options. more lists additional valid names.
func (s Settings) checkPlaceholders(options map[string]any, more ...string) error {
	known := slices.Sorted(maps.Keys(s.Containers))
	known = append(known, tmpName)
	known = append(known, more...)

	for _, name := range placeholders(options) {
		if !slices.Contains(known, name) {
			return fmt.Errorf("unknown placeholder %q; known are %s", "${"+name+"}", strings.Join(known, ", "))
		}
	}
	return nil
}

// placeholders returns the names of the placeholders in a value, in order.
func placeholders(x any) []string {
	var names []string
	mapStrings(x, func(text string) string {
		for _, m := range placeholder.FindAllStringSubmatch(text, -1) {
			names = append(names, m[1])
		}
		return text
	})
	return names
}

// expand returns a copy of x with each known placeholder replaced by its value.
func expand[T any](x T, values map[string]string) T {
	return mapStrings(x, func(text string) string {
		return placeholder.ReplaceAllStringFunc(text, func(m string) string {
			if v, ok := values[placeholder.FindStringSubmatch(m)[1]]; ok {
				return v
			}
			return m
		})
	}).(T)
}

// mapStrings returns a copy of x, a configuration or an option value, with change applied to every
// string in it.
func mapStrings(x any, change func(string) string) any {
	switch x := x.(type) {
	case string:
		return change(x)
	case []any:
		list := make([]any, len(x))
		for i, e := range x {
			list[i] = mapStrings(e, change)
		}
		return list
	case map[string]any:
		config := map[string]any{}
		for _, option := range slices.Sorted(maps.Keys(x)) {
			config[option] = mapStrings(x[option], change)
		}
		return config
	}
	return x
}
