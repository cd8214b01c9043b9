package subject

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/conformance/containers"
	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/sigstop"
	"github.com/anarchon-go/anarchon/storekit"
)

// Options say which plugin to open, and how.
type Options struct {
	Path    string            // its directory, which is built, or its binary; see [Find]
	Variant string            // of its conformance.yaml; empty: the only one, or "default"
	Config  map[string]string // options as a user writes them; they replace those of the variant
	Logger  *slog.Logger      // for the plugins' own words; nil drops them
}

// Plugin is a subject of plugin processes: each one opened is a process of its
// own, of the same binary with the same configuration.
type Plugin struct {
	dir       string // of the settings
	binary    string
	variant   Variant
	config    map[string]any
	about     kit.About
	namespace bool // the plugin has that option
	own       string
	tmp, data string
	specs     map[string]containers.Spec
	running   map[string]*containers.Container
	network   *containers.Network     // once there is a container
	named     []*containers.Container // those that the options name
	logger    *slog.Logger
	foreign   bool // the store is one that the user named

	mu      sync.Mutex
	dropped int              // lines of the plugins' logs
	pids    []int            // of all plugins that were started
	undo    []func() error   // what Close does, last first
	opened  []map[string]any // the configurations that were opened of a foreign store
	made    map[string]bool  // stores that were not there before

	building sync.Mutex // held while the program that changes the store is built, which takes its time
	tamper   []string

	small   func() (string, error)     // the small file system, which is made once
	reached func() (addr, none string) // the server that the options name, asked once
}

// Load finds a plugin, builds it if it is a directory, and starts it once to ask
// what it is. Close removes what Load made.
func Load(ctx context.Context, o Options) (_ *Plugin, err error) {
	path, err := Find(o.Path)
	if err != nil {
		return nil, err
	}
	dir := path
	st, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !st.IsDir() {
		dir = filepath.Dir(path)
	}
	file := filepath.Join(dir, SettingsFile)
	settings, err := ReadSettings(file)
	if err != nil {
		return nil, err
	}
	name, variant, err := settings.Pick(o.Variant)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	tmp, err := os.MkdirTemp("", "conformance")
	if err != nil {
		return nil, err
	}
	p := &Plugin{
		dir: dir, binary: path, variant: variant, tmp: tmp, logger: cmp.Or(o.Logger, slog.New(slog.DiscardHandler)),
		specs: settings.Containers, running: map[string]*containers.Container{},
	}
	p.small, p.reached = sync.OnceValues(p.makeSmall), sync.OnceValues(p.reach)
	defer func() {
		if err != nil {
			err = errors.Join(err, p.Close())
		}
	}()
	p.data = filepath.Join(tmp, "data")
	if err := os.Mkdir(p.data, 0o700); err != nil {
		return nil, err
	}
	switch {
	case !st.IsDir():
	case settings.Program != "":
		p.binary = filepath.Join(dir, settings.Program)
	default:
		if p.binary, err = Build(ctx, dir, tmp); err != nil {
			return nil, err
		}
	}
	config, values := with(variant.Config, o.Config), map[string]string{tmpName: p.data}
	for _, server := range placeholders(config) {
		if values[server] == "" {
			c, err := p.start(ctx, server, nil)
			if err != nil {
				return nil, err
			}
			values[server], p.named = c.Addr(), append(p.named, c)
		}
	}
	p.config = expand(config, values)
	if p.foreign = len(o.Config) > 0 && len(p.named) == 0; p.foreign {
		p.lookBefore(ctx)
	}
	err = p.ask(ctx, name)
	if _, missing := os.Stat(file); missing != nil && errors.Is(err, store.ErrInvalid) {
		err = fmt.Errorf("%w\nits options are those of %s, which is not there, and those that you give (-config)", err, file)
	}
	return p, err
}

// ask starts the plugin and learns its name and options.
func (p *Plugin) ask(ctx context.Context, variant string) error {
	if _, given := p.config[namespaceOption]; !given {
		// A server may hold the jobs of others, or of an earlier run.
		p.own = "conf_" + store.NewClaimID().String()[:12]
	}
	info, err := p.info(ctx, p.own)
	if err != nil && p.own != "" {
		// Perhaps it knows no namespaces; the suite will say so.
		var errWithout error
		if info, errWithout = p.info(ctx, ""); errWithout != nil || hasNamespace(info) {
			return err
		}
		p.own = ""
	} else if err != nil {
		return err
	}
	file, err := os.ReadFile(p.binary)
	if err != nil {
		return err
	}
	p.about = kit.About{Plugin: info.Name, Version: info.Version, Variant: variant, Hash: fmt.Sprintf("sha256:%x", sha256.Sum256(file))}
	p.namespace = hasNamespace(info)
	return nil
}

// info starts the plugin in a namespace, or in none, and asks what it is.
func (p *Plugin) info(ctx context.Context, namespace string) (storekit.Info, error) {
	c, err := p.open(ctx, p.in(namespace), nil)
	if err != nil {
		return storekit.Info{}, err
	}
	return c.(process).Info(), c.Close(ctx)
}

func hasNamespace(info storekit.Info) bool {
	return slices.ContainsFunc(info.Options, func(o storekit.Option) bool { return o.Name == namespaceOption })
}

// in is the configuration with another namespace; an empty one leaves it alone.
func (p *Plugin) in(namespace string) map[string]any {
	if namespace == "" {
		return p.config
	}
	return with(p.config, map[string]string{namespaceOption: namespace})
}

// with is a configuration with some options set.
func with[V any](config map[string]any, options map[string]V) map[string]any {
	config = maps.Collect(maps.All(config))
	for option, value := range options {
		config[option] = value
	}
	return config
}

const namespaceOption = "namespace"

// Kind is what the plugin must declare to be, 0 if its settings leave it open.
func (p *Plugin) Kind() store.Kind { return p.variant.Kind }

// About names the plugin.
func (p *Plugin) About() kit.About { return p.about }

// Open starts one more process.
func (p *Plugin) Open(ctx context.Context, namespace string) (kit.Process, error) {
	if namespace == "" {
		namespace = p.own
	} else if !p.namespace {
		return nil, kit.ErrNoNamespace
	}
	return p.open(ctx, p.in(namespace), nil)
}

// open starts a process, with other addresses in the place of some, which are gone when what
// was written is cleared.
func (p *Plugin) open(ctx context.Context, config map[string]any, instead map[string]string) (kit.Process, error) {
	if p.foreign {
		p.remember(config)
	}
	launch := p.launch(config, instead)
	launch.OnEvent = p.note
	c, err := storekit.Open(ctx, launch)
	if err != nil {
		return nil, err
	}
	return process{c}, nil
}

// note keeps what is wrong with a plugin although its answers are right.
func (p *Plugin) note(e storekit.Event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := e.(type) {
	case storekit.Ready:
		p.pids = append(p.pids, e.PID)
	case storekit.LinesDropped:
		p.dropped += e.Lines
	}
}

// Complaints are what is wrong with the plugin although its answers may be right,
// once all its processes are closed.
func (p *Plugin) Complaints() (all []string) {
	if p.foreign {
		all = p.clear()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dropped > 0 {
		all = append(all, fmt.Sprintf("%d lines of the plugin's log were dropped: it writes more than a host can take", p.dropped))
	}
	for _, pid := range p.pids {
		for end := time.Now().Add(5 * time.Second); sigstop.Alive(pid); time.Sleep(20 * time.Millisecond) {
			if time.Now().After(end) {
				all = append(all, fmt.Sprintf("process %d of the plugin was closed, and still runs", pid))
				break
			}
		}
	}
	return all
}

// Close removes the temporary directory, the proxies and the containers. Processes
// must be closed before.
func (p *Plugin) Close() (err error) {
	for _, undo := range slices.Backward(p.undo) {
		err = errors.Join(err, undo())
	}
	return errors.Join(err, os.RemoveAll(p.tmp))
}

func (p *Plugin) atClose(undo func() error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.undo = append(p.undo, undo)
}

// process is one running plugin.
type process struct{ *storekit.Client }

func (p process) Close(context.Context) error { return p.Client.Close() }

// Launch says how a process of another program opens the plugin, in a namespace.
// In the texts of the configuration, what instead names is replaced: [Plugin.Data]
// by another directory, say, or a container's address by a proxy's.
func (p *Plugin) Launch(namespace string, instead map[string]string) storekit.Plugin {
	if namespace == "" || !p.namespace {
		namespace = p.own
	}
	return p.launch(p.in(namespace), instead)
}

// closeTimeout is what a plugin has to end in: more than a host gives by default, so that
// one on a busy machine is not taken for one that does not end.
const closeTimeout = 12 * time.Second

// launch replaces what instead names in the texts of a configuration. Until the plugin has said
// its name, errors call it by its file's.
func (p *Plugin) launch(config map[string]any, instead map[string]string) storekit.Plugin {
	config = mapTexts(config, func(text string) string {
		for old, by := range instead {
			text = strings.ReplaceAll(text, old, by)
		}
		return text
	}).(map[string]any)
	return storekit.Plugin{Name: p.about.Plugin, Path: p.binary, Config: config, Logger: p.logger, CloseTimeout: closeTimeout}
}

// Data is the directory that ${tmp} stands for.
func (p *Plugin) Data() string { return p.data }

// Containers are the servers that were started for the plugin, by name.
func (p *Plugin) Containers() map[string]*containers.Container { return maps.Clone(p.running) }

// Again is the command that repeats one check of a run, with its random draws. Of
// options it has the names only: a value may be a secret.
func (o Options) Again(id string, seed uint64) string {
	var b strings.Builder
	fmt.Fprintf(&b, "anarchon conform %s -run '^%s$' -seed %d", o.Path, id, seed)
	if o.Variant != "" {
		fmt.Fprintf(&b, " -variant %s", o.Variant)
	}
	for _, name := range slices.Sorted(maps.Keys(o.Config)) {
		fmt.Fprintf(&b, " -config %s=…", name)
	}
	return b.String()
}
