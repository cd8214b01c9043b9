package subject

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/conformance/containers"
	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/yamlkeys"
)

// SettingsFile, in a plugin's directory or beside its binary, says how the suite
// runs the plugin:
//
//	program: plugin.py       # a plugin that is not in Go: its executable; optional
//	containers:              # the servers that variants may use; optional
//	  cache:
//	    image: redis-8.6     # of conformance/images, or any reference
//	    port: 6379
//	    command: [redis-server, --appendonly, "yes"]
//	    entrypoint: [sh]     # where the image's program is to be another; optional
//	    env: {NAME: value}
//	    files: {/etc/cache.conf: "text"}
//	    tmpfs: {/small: "size=16m"}
//	    ready: Ready to accept connections
//	    space:               # how the server is made full, and gets room again; optional
//	      take: [redis-cli, CONFIG, SET, maxmemory, "1"]
//	      give: [redis-cli, CONFIG, SET, maxmemory, "0"]
//	    connections: {idle: 1100} # how its connections are used up; optional
//	    clock: [set-clock]   # how its clock is set; optional
//	variants:
//	  default:
//	    kind: lease          # what the plugin must declare; optional
//	    config:              # the plugin's options
//	      path: ${tmp}/store.db
//	      url: redis://${cache}/0
//	    server: url          # the option that names the server, if several look so; optional
//	    faults:              # what can't be done to the server, and why; optional
//	      crash: it keeps its data in memory
//	    fresh:               # options of a store that nobody has used; optional
//	      path: ${tmp}/${fresh}.db
//	    tamper: [./tamper]   # a program that changes the store past the plugin; optional
//	    damage: true         # that program can make records unreadable, too; optional
//	    clear: true          # and remove a namespace, or all; optional
//	    small:               # options of a store that lies on a small file system; optional
//	      path: ${small}/store.db
//
// ${tmp} is a fresh directory of each run, gone after it. ${cache} is host:port of
// that container, which is started because the configuration names it; in another
// container's env, ${cache.ip} is its address for containers. An option that the
// user gives replaces the variant's: with -config url=… no container is started. The suite
// then leaves the server alone, and stands a proxy of its own before it: what an option
// names as host:port, in a URL or a DSN, is replaced by the proxy's address.
//
// A server runs out of space or connections by two commands that are run in its
// container, take and give, or by as many idle connections as leave no room for
// others. The command of clock is run there with one argument more, how many seconds the
// server's clock is to be ahead of this machine's when it is started the next time, as
// +3600 or -3600. A store in a file runs out of space on ${small}, a file system of the
// suite's in memory, which only root can make, on Linux.
//
// The faults are link, pause, crash, space and connections. ${fresh} is a new name; without fresh the
// option namespace is one. The program of tamper, a directory with its source in
// Go or a command, is run in the directory of the file; the plugin runs where the suite
// does, and ANARCHON_PLUGIN_WORKDIR names that directory. It is given the plugin's
// options as JSON on its standard input and one argument more: dump, unknown, newer or,
// if the file says so, damage, or clear and drop; see [kit.Tampering]. What the suite wrote into
// a server that it did not start is cleared when it is over.
const SettingsFile = "conformance.yaml"

// Settings are the contents of a [SettingsFile].
type Settings struct {
	Program    string // executable, relative to the file; empty: the directory is built by go build
	Containers map[string]containers.Spec
	Variants   map[string]Variant
}

// Variant is one configuration that the plugin is judged in.
type Variant struct {
	Kind   store.Kind     // what the plugin must declare; 0 if left open
	Server string         // the option that names the server as host:port; empty: whichever does
	Config map[string]any // may hold placeholders
	// Faults are those that can't be injected, each with the reason.
	Faults map[string]string
	Fresh  map[string]any // options of a store that nobody has used
	Tamper []string       // the command that changes the store past the plugin
	Damage bool           // and can make what it holds unreadable
	Clear  bool           // and can remove what the suite left in a server that it did not start
	Small  map[string]any // options of a store on a small file system
}

// defaultVariant is chosen if several are there and none is named.
const defaultVariant = "default"

// ReadSettings reads a settings file. A missing one means one variant without
// options.
func ReadSettings(path string) (Settings, error) {
	b, err := os.ReadFile(path)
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

// check says what is wrong with what the keys hold.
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
		err := cmp.Or(s.checkPlaceholders(v.Config), s.checkPlaceholders(v.Fresh, freshName), s.checkPlaceholders(v.Small, smallName))
		for fault, why := range v.Faults {
			switch {
			case !slices.Contains(serverFaults, fault):
				err = fmt.Errorf("faults: unknown key %q; known are %s", fault, strings.Join(serverFaults, ", "))
			case why == "":
				err = fmt.Errorf("faults: %s must be the reason why it can't be injected", fault)
			}
		}
		if err != nil {
			return fmt.Errorf("variant %q: %w", name, err)
		}
	}
	return nil
}

// serverFaults are what can't be done to some servers.
var serverFaults = []string{kit.NeedLink.String(), kit.NeedPause.String(), kit.NeedCrash.String(), kit.NeedSpace.String(), kit.NeedConnections.String()}

// Pick returns the variant of that name; without a name the only one, or the one
// called default.
func (s Settings) Pick(name string) (string, Variant, error) {
	if name == "" {
		name = defaultVariant
		if len(s.Variants) == 1 {
			name = slices.Collect(maps.Keys(s.Variants))[0]
		}
	}
	v, ok := s.Variants[name]
	if !ok {
		return "", Variant{}, choiceError("there is no variant %q; known are %s", name, strings.Join(slices.Sorted(maps.Keys(s.Variants)), ", "))
	}
	return name, v, nil
}

const ipSuffix = ".ip"

// checkContainer says what is wrong with one of the servers of a settings file.
func (s Settings) checkContainer(name string, spec containers.Spec) error {
	if name == tmpName || strings.ContainsAny(name, ".${}") {
		return fmt.Errorf("a container can't be called %q", name)
	}
	if spec.Image == "" || spec.Port < 1 || spec.Port > 65535 {
		return fmt.Errorf("container %q needs an image and a port from 1 to 65535", name)
	}
	for _, x := range []containers.Shortage{spec.Space, spec.Connections} {
		commands := len(x.Take) > 0 && len(x.Give) > 0
		if !x.None() && commands == (x.Idle > 0) || !commands && len(x.Take)+len(x.Give) > 0 {
			return fmt.Errorf("container %q: a shortage needs the commands take and give, or a number of idle connections", name)
		}
	}
	for _, value := range spec.Env {
		for _, p := range placeholders(value) {
			other, ok := strings.CutSuffix(p, ipSuffix)
			if _, there := s.Containers[other]; !ok || !there || other == name {
				return fmt.Errorf("container %q: unknown placeholder in %q; write ${NAME.ip} for another container's address", name, value)
			}
		}
	}
	return nil
}

// placeholder is ${name} in a value of the settings file.
var placeholder = regexp.MustCompile(`\$\{([^}]*)\}?`)

const tmpName = "tmp"

// checkPlaceholders refuses what looks like a placeholder in options and is none.
func (s Settings) checkPlaceholders(options map[string]any, more ...string) error {
	known := append(append(slices.Sorted(maps.Keys(s.Containers)), tmpName), more...)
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
	mapTexts(x, func(text string) string {
		for _, m := range placeholder.FindAllStringSubmatch(text, -1) {
			names = append(names, m[1])
		}
		return text
	})
	return names
}

// expand replaces the placeholders in a value by what they stand for.
func expand[T any](x T, values map[string]string) T {
	return mapTexts(x, func(text string) string {
		return placeholder.ReplaceAllStringFunc(text, func(m string) string {
			if v, ok := values[placeholder.FindStringSubmatch(m)[1]]; ok {
				return v
			}
			return m
		})
	}).(T)
}

// mapTexts is a configuration, or the value of an option, with each text in it changed.
func mapTexts(x any, change func(string) string) any {
	switch x := x.(type) {
	case string:
		return change(x)
	case []any:
		list := make([]any, len(x))
		for i, e := range x {
			list[i] = mapTexts(e, change)
		}
		return list
	case map[string]any:
		config := map[string]any{}
		for _, option := range slices.Sorted(maps.Keys(x)) {
			config[option] = mapTexts(x[option], change)
		}
		return config
	}
	return x
}
