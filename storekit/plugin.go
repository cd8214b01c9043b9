package storekit

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// Plugin says which plugin to run, and how. The zero value of each field is its default; a
// program that carries one plugin ([Embed]) need not even name it.
type Plugin struct {
	// Name of the plugin, e.g. "sqlite". The one that the program carries is taken
	// ([Embed]); else the file anarchon-plugin-sqlite (or sqlite) is looked for in
	// Dirs, in the directories of $ANARCHON_PLUGIN_DIR, in the directory of the running
	// program, and, with SearchPATH, in $PATH.
	Name string
	// Path of the plugin's file, instead of looking for Name. A relative one counts
	// from the working directory and needs a slash, as "./sqlite": without one it is
	// looked for as a name is.
	Path string
	// InProcess runs the backend that this factory makes, such as sqlitestore.New, in the
	// service's own process; Name and the other fields about files and processes are not
	// needed. Requests, batches, secrets and errors are treated as ever. What is lost: the
	// backend's memory is the service's, and so is a crash of its driver (a panic in a
	// call is an error still, one on a goroutine of the driver's own is not); one that
	// hangs is not started anew; and what the driver prints by itself goes past the log.
	InProcess Factory
	// Config holds the plugin's options by name; see `anarchon-plugin-NAME describe`.
	// A string that begins with "@" names a file that holds the value, without its
	// last line break: for secrets. "@@" stands for a plain "@". The file is read again
	// when the plugin connects anew, so a password can be changed under a service that
	// runs.
	Config map[string]any

	// Logger gets the plugin's log and the host's own lines about it, on a goroutine
	// of its own: one that blocks delays nothing. Of what a plugin writes 2 000 lines
	// and 2 MiB a second are passed on; the rest is dropped and counted. Default:
	// slog.Default().
	Logger *slog.Logger
	// OnEvent is called for each event of the plugin's life, one at a time and in
	// order, on a goroutine of its own: a callback that blocks delays later events
	// only.
	OnEvent func(Event)
	// Dirs are searched first for Name.
	Dirs []string
	// SearchPATH also looks into $PATH: whoever can write there can replace the
	// plugin.
	SearchPATH bool
	// Env are more variables of the plugin, "NAME=value", or "NAME" to hand on the
	// host's. A plugin gets PATH, HOME, locale, time zone, TLS roots and the Go
	// runtime's variables only. Secrets belong in Config: the environment can be read
	// from outside.
	Env []string

	// StartWithoutStore lets [Open] succeed although the store can't be reached, so that a
	// service starts all the same. Until the store is there the plugin is [StateBackoff], is
	// tried again every few seconds, and answers store.ErrAway; a scheduler waits for it
	// and says so. A wrong password or option fails at once, if the store is there to tell.
	// A plugin of the first release can't say that its store is away: with it Open fails all
	// the same. Default: Open fails.
	StartWithoutStore bool

	// SHA256 is the sum that the plugin's file must have, in hexadecimal. It is
	// checked before each start. Empty: any.
	SHA256 string
	// MinVersion is the least version that the plugin may have, e.g. "1.2.0". It is
	// checked before the plugin gets its configuration. Empty: any.
	MinVersion string
	// MutualTLS encrypts the connection, with certificates made for each start. The
	// socket lies in a directory that only this user can enter, so this adds little
	// and makes each start slower: see docs/security.md.
	MutualTLS bool
	// Debug is for a plugin under a debugger: a plugin that does not answer is not
	// killed, and the three timeouts are an hour by default. See the package's text.
	Debug bool

	// StartTimeout bounds launch, handshake and configuration together. Default
	// 30 s.
	StartTimeout time.Duration
	// CallTimeout bounds a call whose context has no earlier deadline. Default 10 s.
	CallTimeout time.Duration
	// CloseTimeout bounds [Client.Close] altogether. Default 5 s.
	CloseTimeout time.Duration
}

// Open finds, starts and configures a plugin. ctx bounds the launch only; the
// plugin then lives until [Client.Close], or until this process ends, however it
// ends. An error says what was tried, what was seen and what to do; it never
// holds the value of a secret option. It is context.Canceled if ctx was cancelled: a
// service that was told to stop while it started has no fault to tell.
func Open(ctx context.Context, p Plugin) (*Client, error) {
	l, err := newLauncher(p)
	if err != nil {
		return nil, err
	}
	c := newClient(l)
	if err := c.open(ctx); err != nil {
		return nil, err
	}
	return c, nil
}

// Inspect finds and starts a plugin, asks what it is, and stops it. It is not
// configured, so it opens no store; Config is not looked at, and OnEvent not called.
// ctx and [Plugin.StartTimeout] bound it.
func Inspect(ctx context.Context, p Plugin) (Inspection, error) {
	p.Config, p.OnEvent = nil, nil
	l, err := newLauncher(p)
	if err != nil {
		return Inspection{}, err
	}
	c := newClient(l)
	defer c.end(nil)
	ctx, cancel := c.startContext(ctx)
	defer cancel()
	g, err := c.meet(ctx)
	if err != nil {
		return Inspection{}, fmt.Errorf("plugin %s (%s): %w", l.name, l.shown, err)
	}
	_ = g.close(time.Now().Add(l.spec.CloseTimeout)) // nothing was opened
	path := l.path
	if l.shown != path {
		path, _ = os.Executable()
	}
	return Inspection{Info: g.info, Path: path}, nil
}

// Inspection is what [Inspect] finds.
type Inspection struct {
	Info
	Path string `json:"path"` // of the plugin's file
}

// newLauncher checks what can be checked before a plugin is started, and fills in the
// defaults.
func newLauncher(p Plugin) (l launcher, err error) {
	if names := embeddedNames(); len(names) == 1 && p.target() == "" && p.InProcess == nil {
		p.Name = names[0]
	}
	p.Logger = cmp.Or(p.Logger, slog.Default())
	p.StartTimeout = p.timeout(p.StartTimeout, 30*time.Second)
	p.CallTimeout = p.timeout(p.CallTimeout, 10*time.Second)
	p.CloseTimeout = p.timeout(p.CloseTimeout, 5*time.Second)
	l = launcher{spec: p, name: p.shownName()}
	err = p.checkPins()
	switch {
	case err != nil:
	case p.InProcess != nil:
		l.shown = "in this process"
		l.name, err = p.checkInProcess()
	default:
		err = l.find(p)
	}
	if err == nil {
		l.config, err = readSettings(p.Config)
	}
	if err != nil {
		err = fmt.Errorf("plugin %s: %w", l.name, err)
	}
	return l, err
}

func (p Plugin) timeout(given, byDefault time.Duration) time.Duration {
	switch {
	case given > 0:
		return given
	case p.Debug:
		return time.Hour
	}
	return byDefault
}

// find finds the plugin's file.
func (l *launcher) find(p Plugin) error {
	path, carried, err := findEmbedded(p)
	if err == nil && !carried {
		path, err = find(p)
	}
	if err != nil {
		return err
	}
	l.path, l.shown, l.env = path, path, pluginEnv(p.Env, levelOf(p.Logger))
	which := anyEmbedded
	if carried {
		l.embedded, l.shown, which = true, "embedded", p.target()
		l.args, l.env = os.Args[1:], asMain(l.env)
	}
	l.env = append(l.env, envEmbedded+"="+which)
	return nil
}

// shownName is what messages call the plugin.
func (p Plugin) shownName() string {
	if p.Name != "" {
		return p.Name
	}
	if p.Path == "" {
		return "without a name"
	}
	return strings.TrimPrefix(filepath.Base(p.Path), BinaryPrefix)
}

// target is what is looked for: a path, if it has a slash in it, or a name.
func (p Plugin) target() string { return cmp.Or(p.Path, p.Name) }

// levelOf is the least level that a logger takes, as a plugin's environment
// spells it.
func levelOf(logger *slog.Logger) string {
	for _, l := range []slog.Level{slog.LevelDebug, slog.LevelInfo, slog.LevelWarn} {
		if logger.Enabled(context.Background(), l) {
			return strings.ToLower(l.String())
		}
	}
	return "error"
}
