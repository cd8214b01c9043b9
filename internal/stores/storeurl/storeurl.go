// Package storeurl interprets the URL of a store, for storekit.Plugin.URL and the flag -store.
package storeurl

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// schemePlugins maps the URL schemes of the bundled plugins to their names. Any other scheme is the
// name of a third-party plugin.
var schemePlugins = map[string]string{
	"sqlite":   "sqlite",
	"postgres": "postgres", "postgresql": "postgres",
	"mysql": "mysql", "mysqls": "mysql", "mariadb": "mysql",
	"redis": "redis", "rediss": "redis", "valkey": "redis", "valkeys": "redis",
	"nats": "nats", "tls": "nats", "ws": "nats", "wss": "nats",
	"amqp": "rabbitmq", "amqps": "rabbitmq",
}

// Schemes lists the URL schemes of the bundled plugins, for messages.
func Schemes() string {
	return strings.Join(slices.Sorted(maps.Keys(schemePlugins)), ", ")
}

// IsBundled reports whether plugin is the name of a bundled plugin.
func IsBundled(plugin string) bool {
	return slices.Contains(slices.Collect(maps.Values(schemePlugins)), plugin)
}

// Locator returns the name of the option in config that locates a store, or "" if there is none.
func Locator[V any](config map[string]V) string {
	for _, option := range []string{"url", "path", "addrs"} {
		if _, ok := config[option]; ok {
			return option
		}
	}
	return ""
}

// DisabledHelp starts the help text of the connection options of a backend that uses the service's
// own pool. Such a backend needs no URL.
const DisabledHelp = "Not allowed with "

// A store's warning contains one of these phrases if the connection may not be the one that the user
// configured. Commands show such a warning even if they leave the others to doctor.
const (
	AcceptsAnyServer = "the plugin accepts any server"
	IgnoresVariables = "which the plugin does not receive"
)

// schemePattern requires the slashes, because the user name in user:password@host is not a scheme.
var schemePattern = regexp.MustCompile(`^([a-z][a-z0-9+.-]*)://`)

// sqliteFilePattern matches text that is evidently the path of a database file. An error may quote
// such text, because it contains no password.
var sqliteFilePattern = regexp.MustCompile(`^[\w./\\-]+\.(db|sqlite3?)$`)

// HasScheme reports whether text starts with a lower-case scheme and "://".
func HasScheme(text string) bool { return schemePattern.MatchString(text) }

// URL is a parsed store URL.
type URL struct {
	Plugin string // the plugin that serves the URL
	Option string // the plugin's option that locates the store: "url" or "path"
	Value  string // the option's value, in which a leading @ names a file
}

// parse is like [ReadEmbedded], but does not accept @FILE.
func parse(text, plugin, embedded string) (URL, error) {
	text = strings.TrimSpace(text)
	lower := strings.ToLower(text)

	// Find the scheme, and the option that locates the store.
	u := URL{Option: "url", Value: text}
	scheme := ""
	switch match := schemePattern.FindStringSubmatch(lower); {
	case text == "":
		return u, errors.New("the URL is empty; give one such as postgres://host/database or sqlite:jobs.db")
	case strings.HasPrefix(lower, "sqlite:"):
		scheme = "sqlite"
		u.Option = "path"
		u.Value = strings.TrimPrefix(text[len("sqlite:"):], "//")
		if u.Value == "" || strings.Contains(u.Value, "?") {
			return u, errors.New("sqlite: must be followed by a file's path and no query, as in sqlite:jobs.db; " +
				"give options with -config or Plugin.Config")
		}
		u.Value = trimSlashBeforeDrive(u.Value)
	case match != nil:
		scheme = match[1]
		if err := CheckPasswords(text, ""); err != nil {
			return u, err
		}
	case plugin == "" && embedded != "" && dsnPlugin(text) == embedded:
		plugin = embedded
	case cmp.Or(plugin, embedded) == "sqlite" && sqliteFilePattern.MatchString(text):
		return u, fmt.Errorf("the URL has no scheme; write sqlite:%s", text)
	case plugin == "sqlite":
		return u, errors.New("the URL has no scheme; write sqlite: before the file's path, as in sqlite:app.db, " +
			"or write @FILE to read the URL from a file")
	case plugin == "":
		return u, errors.New("the URL has no scheme; write it like postgres://host/database or sqlite:jobs.db, " +
			"write @FILE to read it from a file, or name the plugin that understands it with -plugin or Plugin.Name")
	}

	u.Value = Literal(u.Value)

	// Choose the plugin: the one that the user named, or else the one for the scheme.
	bundled, known := schemePlugins[scheme]
	switch {
	case plugin == "" && known:
		u.Plugin = bundled
	case plugin == "":
		u.Plugin = scheme
	case known && plugin != bundled && IsBundled(plugin):
		return u, fmt.Errorf("the scheme %s needs the plugin %s, but the plugin %s was selected; omit the plugin, or correct the URL",
			scheme, bundled, plugin)
	default:
		u.Plugin = plugin
	}
	return u, nil
}

// Read parses text, which is a URL or @FILE. plugin is the plugin that the user named, or "". It interprets
// the scheme and calls [CheckPasswords]; the plugin validates the rest. Errors never quote a URL that
// may contain a password.
func Read(text, plugin string) (URL, error) {
	return ReadEmbedded(text, plugin, "")
}

// ReadEmbedded is like [Read] for a program that embeds exactly one plugin, whose name is the argument
// embedded. If the user named no plugin, it also accepts a connection string without a scheme that the
// embedded plugin understands.
func ReadEmbedded(text, plugin, embedded string) (URL, error) {
	name, isFile := strings.CutPrefix(text, "@")
	if !isFile {
		return parse(text, plugin, embedded)
	}
	if name == "" || strings.Contains(name, "://") {
		return URL{}, errors.New("@ must be followed by the name of a file that contains the URL")
	}

	content, canReadAgain, err := ReadFile(name, "URL")
	if err != nil {
		return URL{}, err
	}
	u, err := parse(content, plugin, embedded)
	if err != nil {
		return u, fmt.Errorf("file %s: %w", name, err)
	}

	// Pass on the file's name, so that the plugin reads a rotated password when it reconnects.
	if canReadAgain && u.Option == "url" {
		if strings.HasPrefix(name, "@") {
			name = "./" + name
		}
		u.Value = "@" + name
	}
	return u, nil
}

// trimSlashBeforeDrive turns /C:/jobs.db, the path of sqlite:///C:/jobs.db, into C:/jobs.db. It
// changes nothing on Unix, where no path has a volume name.
func trimSlashBeforeDrive(path string) string {
	trimmed := strings.TrimPrefix(path, "/")
	if strings.HasSuffix(filepath.VolumeName(trimmed), ":") {
		return trimmed
	}
	return path
}
