package subject

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/preflight"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/sigstop"
	"github.com/anarchon-go/anarchon/internal/stores/transient"
	"github.com/anarchon-go/anarchon/storekit"
)

// Options selects and configures the plugin to load.
type Options struct {
	Path    string            // the plugin's binary, or a source directory to build; see [Find]
	Variant string            // variant in conformance.yaml; empty selects the only one, or "default"
	Config  map[string]string // user-supplied plugin options, which override the variant's
	Logger  *slog.Logger      // receives the plugin's log output; nil discards it
	Console *log.Logger       // receives the suite's warnings; nil selects standard error
}

// Plugin is a subject that consists of real plugin processes. Each Open starts a new process with
// the same binary and configuration.
type Plugin struct {
	dir           string // directory of the settings file
	binary        string
	variant       Variant
	config        map[string]any
	about         kit.About
	options       []storekit.Option
	hasNamespaces bool // the plugin has a "namespace" option
	runNamespace  string
	tmp, data     string
	specs         map[string]containers.Spec
	running       map[string]*containers.Container
	network       *containers.Network     // created with the first container
	named         []*containers.Container // the containers that the options refer to
	logger        *slog.Logger
	console       *log.Logger // receives warnings, because the log is shown only after a failure
	userSupplied  bool        // the user supplied the store; the suite did not start it
	launches      atomic.Int64

	mu            sync.Mutex
	dropped       int               // log lines that the host dropped
	started       []sigstop.Process // all plugin processes
	crashWatchers []*crashWatcher   // one for each client
	cleanups      []func() error    // cleanup functions, which Close runs in reverse order
	opened        []map[string]any  // configurations opened on a user-supplied store, to clear afterwards
	createdStores map[string]string // by storeKey: the name that the suite chose for a fresh store

	building sync.Mutex // guards tamper; separate from mu because the build is slow
	tamper   []string

	probing      sync.Mutex // guards hasProbed and isolationErr
	hasProbed    bool       // isolationErr is valid
	isolationErr error      // the result of checkIsolation

	small   func() (string, error)       // mounts the small file system once
	reached func() (addr, whyNot string) // caches the result of probeProxy
}

// Load finds a plugin, builds it if it is a directory, and starts it once to read its name and
// options. The caller must call Close to remove the files and containers that Load creates.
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

	if len(variant.Tamper) == 0 { // both declare what the tamper program can do
		variant.Clear = false
		variant.Damage = false
	}

	if err := preflight.RequireImages(ctx, settings.Containers, variant.Config, o.Config); err != nil {
		return nil, err
	}

	tmp, err := os.MkdirTemp("", "conformance")
	if err != nil {
		return nil, err
	}
	p := &Plugin{
		dir:     dir,
		binary:  path,
		variant: variant,
		tmp:     tmp,
		logger:  cmp.Or(o.Logger, slog.New(slog.DiscardHandler)),
		console: o.Console,
		specs:   settings.Containers,
		running: map[string]*containers.Container{},

		createdStores: map[string]string{},
	}
	p.small = sync.OnceValues(p.mountSmallFS)
	p.reached = sync.OnceValues(p.probeProxy)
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
	case !st.IsDir(): // path is the binary
	case settings.Program != "":
		p.binary = filepath.Join(dir, settings.Program)
	default:
		if p.binary, err = Build(ctx, dir, tmp); err != nil {
			return nil, err
		}
	}

	// A placeholder that names a container is replaced by its address. Unknown ones remain, because
	// a user's password may contain "${".
	config := withOptions(variant.Config, o.Config)
	values := map[string]string{tmpName: p.data}
	for _, server := range placeholders(config) {
		if _, isContainer := p.specs[server]; isContainer && values[server] == "" {
			c, err := p.startContainer(ctx, server, nil)
			if err != nil {
				return nil, err
			}
			values[server] = c.Addr()
			p.named = append(p.named, c)
		}
	}
	p.config = expand(config, values)
	p.variant.Fresh = expandSection(variant.Fresh, values, freshName)
	p.variant.Small = expandSection(variant.Small, values, smallName)
	p.userSupplied = len(o.Config) > 0 && len(p.named) == 0

	err = p.identify(ctx, name)
	if _, statErr := os.Stat(file); statErr != nil && errors.Is(err, store.ErrInvalid) {
		err = fmt.Errorf("%w\nthe plugin's options come from %s, which does not exist, and from -config", err, file)
	}
	if err == nil {
		p.warnIfDataRemains()
	}
	return p, err
}

// identify starts the plugin to read its name and options, and chooses the run's namespace.
func (p *Plugin) identify(ctx context.Context, variant string) error {
	if _, given := p.config[namespaceOption]; !given {
		// Use a unique namespace, because the server may hold real jobs or those of an earlier run.
		p.runNamespace = "conf_" + store.NewClaimID().String()[:12]
	}

	deadline := time.Now().Add(startingTimeout)
	info, err := p.readInfo(ctx, p.runNamespace, deadline)
	if err != nil && p.runNamespace != "" {
		info, err = p.retryWithoutNamespace(ctx, err, deadline)
	}
	if err != nil {
		return err
	}

	file, err := os.ReadFile(p.binary)
	if err != nil {
		return err
	}

	p.about = kit.About{
		Plugin:  info.Name,
		Version: info.Version,
		Variant: variant,
		Hash:    fmt.Sprintf("sha256:%x", sha256.Sum256(file)),
	}
	p.options = info.Options
	p.hasNamespaces = hasNamespace(info)
	return nil
}

// retryWithoutNamespace calls readInfo again after it failed with firstErr, in case the plugin does
// not support namespaces. If so, the run uses no namespace, and the suite reports the lack later.
func (p *Plugin) retryWithoutNamespace(ctx context.Context, firstErr error, deadline time.Time) (storekit.Info, error) {
	info, err := p.readInfo(ctx, "", deadline)
	if err != nil && errors.Is(firstErr, store.ErrInvalid) && !errors.Is(err, store.ErrInvalid) {
		return info, err // the first attempt failed on the namespace and never reached the store
	}
	if err != nil || hasNamespace(info) {
		return info, firstErr
	}

	p.runNamespace = ""
	return info, nil
}

// readInfo starts the plugin in the namespace, which may be empty, and returns the plugin's
// description. It waits until the deadline for a server that is still starting.
func (p *Plugin) readInfo(ctx context.Context, namespace string, deadline time.Time) (storekit.Info, error) {
	c, err := p.openFirst(ctx, p.configIn(namespace), deadline)
	if err != nil {
		return storekit.Info{}, err
	}
	return c.(process).Info(), c.Close(ctx)
}

func hasNamespace(info storekit.Info) bool {
	return slices.ContainsFunc(info.Options, func(o storekit.Option) bool { return o.Name == namespaceOption })
}

// configIn returns the configuration with its namespace replaced. An empty namespace leaves it
// unchanged.
func (p *Plugin) configIn(namespace string) map[string]any {
	if namespace == "" {
		return p.config
	}
	return withOptions(p.config, map[string]string{namespaceOption: namespace})
}

// withDefaultNamespace spells out the plugin's default namespace if config names none, as for a fresh
// store, because storekit.Open requires a namespace on a server.
func (p *Plugin) withDefaultNamespace(config map[string]any) map[string]any {
	for _, o := range p.options {
		if o.Name == namespaceOption && o.Default != "" && config[namespaceOption] == nil {
			return withOptions(config, map[string]string{namespaceOption: o.Default})
		}
	}
	return config
}

// withOptions returns a copy of config with the given options set.
func withOptions[V any](config map[string]any, options map[string]V) map[string]any {
	config = maps.Collect(maps.All(config))
	for option, value := range options {
		config[option] = value
	}
	return config
}

const namespaceOption = "namespace"

// Kind returns the kind that the settings file requires the plugin to declare, or 0 if any kind is
// allowed.
func (p *Plugin) Kind() store.Kind { return p.variant.Kind }

// Schema returns the options that the plugin declares.
func (p *Plugin) Schema() []storekit.Option { return p.options }

// About identifies the plugin in reports.
func (p *Plugin) About() kit.About { return p.about }

// Open starts a new plugin process. An empty namespace selects the run's default namespace.
func (p *Plugin) Open(ctx context.Context, namespace string) (kit.Process, error) {
	if namespace == "" {
		namespace = p.runNamespace
	} else if !p.hasNamespaces {
		return nil, kit.ErrNoNamespace
	}
	return p.open(ctx, p.configIn(namespace), nil)
}

// open starts a plugin process with the address replacements in instead. It records config without
// the replacements, because the proxies that they point to may be closed by the time the store is
// cleared.
func (p *Plugin) open(ctx context.Context, config map[string]any, instead map[string]string) (kit.Process, error) {
	if p.userSupplied {
		p.trackForCleanup(config)
	}

	crashes := p.newCrashWatcher()
	launch := p.launch(p.withDefaultNamespace(config), instead)
	launch.OnEvent = func(e storekit.Event) {
		p.recordEvent(e)
		crashes.recordEvent(e)
	}

	// Processes get different time zones, which exposes a backend that uses local time.
	zoneOffset := p.launches.Add(1)%25 - 12
	launch.Env = []string{fmt.Sprintf("TZ=Etc/GMT%+d", zoneOffset)}

	c, err := storekit.Open(ctx, launch)
	if err != nil {
		return nil, err
	}
	return process{Client: c, crashes: crashes}, nil
}

// recordEvent records the processes and dropped log lines that Complaints checks.
func (p *Plugin) recordEvent(e storekit.Event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch e := e.(type) {
	case storekit.Ready:
		p.started = append(p.started, sigstop.Identify(e.PID))
	case storekit.LinesDropped:
		p.dropped += e.Lines
	}
}

// Complaints returns problems that the plugin's responses do not reveal: dropped log lines, a crash
// that no check reported, processes that did not exit, and data that could not be cleared from a
// user-supplied store. Call it after closing all processes.
func (p *Plugin) Complaints() (all []string) {
	if p.userSupplied {
		all = p.clearOpened()
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dropped > 0 {
		all = append(all, fmt.Sprintf("%d lines of the plugin's log were dropped: the plugin logs faster than the host can process", p.dropped))
	}

	for _, w := range p.crashWatchers {
		if err := w.take(); transient.Crashed(err) { // a slow machine can explain a hang
			oneLine := strings.ReplaceAll(err.Error(), "\n\t", " ")
			all = append(all, "R-PROCESS-2: want the plugin to keep running, but "+oneLine)
			break
		}
	}

	for _, process := range p.started {
		end := time.Now().Add(5 * time.Second)
		for process.Alive() {
			if time.Now().After(end) {
				all = append(all, fmt.Sprintf("process %d of the plugin is still running after Close", process.PID))
				break
			}
			time.Sleep(20 * time.Millisecond)
		}
	}
	return all
}

// Close removes the temporary directory, the proxies and the containers. The caller must close all
// plugin processes first.
func (p *Plugin) Close() (err error) {
	for _, undo := range slices.Backward(p.cleanups) {
		err = errors.Join(err, undo())
	}
	return errors.Join(err, os.RemoveAll(p.tmp))
}

func (p *Plugin) atClose(undo func() error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cleanups = append(p.cleanups, undo)
}

// process is one running plugin.
type process struct {
	*storekit.Client
	crashes *crashWatcher
}

func (p process) Close(context.Context) error { return p.Client.Close() }

// Launch returns the settings with which another program can start the plugin in a namespace. In
// every string of the configuration, each key of instead is replaced by its value: for example,
// [Plugin.Data] by another directory, or a container's address by a proxy's. On a user-supplied
// store, [Plugin.Complaints] clears the namespace.
func (p *Plugin) Launch(namespace string, instead map[string]string) storekit.Plugin {
	if namespace == "" || !p.hasNamespaces {
		namespace = p.runNamespace
	}

	config := p.configIn(namespace)
	if p.userSupplied {
		p.trackForCleanup(config)
	}
	return p.launch(config, instead)
}

// closeTimeout is how long a plugin may take to exit. It exceeds the host's default, so that a
// plugin on a busy machine is not mistaken for one that hangs.
const closeTimeout = 12 * time.Second

// launch returns the launch settings for config, with the replacements in instead applied. Name is
// empty until the plugin has reported it, and errors then use the file name.
func (p *Plugin) launch(config map[string]any, instead map[string]string) storekit.Plugin {
	config = replaceInOptions(config, instead)
	return storekit.Plugin{Name: p.about.Plugin, Path: p.binary, Config: config, Logger: p.logger, CloseTimeout: closeTimeout}
}

// Data returns the directory that ${tmp} expands to.
func (p *Plugin) Data() string { return p.data }

// Containers returns the servers that were started for the plugin, by name.
func (p *Plugin) Containers() map[string]*containers.Container { return maps.Clone(p.running) }
