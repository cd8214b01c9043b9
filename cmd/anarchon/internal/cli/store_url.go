package cli

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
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

// schemePattern requires the slashes, because the user name in user:password@host is not a scheme.
var schemePattern = regexp.MustCompile(`^([a-z][a-z0-9+.-]*)://`)

// storeURL is a parsed store URL.
type storeURL struct {
	plugin string // the plugin that serves the URL
	option string // the plugin's option that locates the store: "url" or "path"
	value  string // the option's value, in the syntax of -config
}

// parseStoreURL parses text. plugin is the plugin that the user named, or "". Only the scheme is
// interpreted; the plugin validates the rest. Errors never quote text, because it may contain a
// password.
func parseStoreURL(text, plugin string) (storeURL, error) {
	text = strings.TrimSpace(text)
	lower := strings.ToLower(text)
	u := storeURL{option: "url", value: text}
	scheme := ""
	switch match := schemePattern.FindStringSubmatch(lower); {
	case text == "":
		return u, errors.New("the URL is empty; give one such as postgres://host/database or sqlite:jobs.db")
	case strings.HasPrefix(lower, "sqlite:"):
		scheme, u.option, u.value = "sqlite", "path", strings.TrimPrefix(text[len("sqlite:"):], "//")
		if u.value == "" || strings.Contains(u.value, "?") {
			return u, errors.New("sqlite: must be followed by a file's path and no query, as in sqlite:jobs.db; give options with -config")
		}
	case match != nil:
		scheme = match[1]
	case plugin == "" || plugin == "sqlite":
		return u, errors.New("the URL has no scheme; write it like postgres://host/database or sqlite:jobs.db, or write @FILE to read it from a file")
	}
	if strings.HasPrefix(u.value, "@") {
		u.value = "@" + u.value // the value is literal, not a file name
	}
	bundled, known := schemePlugins[scheme]
	if strings.HasPrefix(scheme, "valkey") && isInstalled(scheme) {
		known = false // in version 0.3.0, these schemes belonged to third-party plugins
	}
	switch {
	case plugin == "" && known:
		u.plugin = bundled
	case plugin == "":
		u.plugin = scheme
	case known && plugin != bundled && slices.Contains(slices.Collect(maps.Values(schemePlugins)), plugin):
		return u, fmt.Errorf("the scheme %s needs the plugin %s, but the command line names the plugin %s; omit the plugin", scheme, bundled, plugin)
	default:
		u.plugin = plugin
	}
	return u, nil
}

// maxURLFile bounds the size of a file that holds a URL, in bytes.
const maxURLFile = 1 << 20

// readStoreURL is like parseStoreURL, but also accepts @FILE.
func readStoreURL(text, plugin string) (storeURL, error) {
	name, isFile := strings.CutPrefix(text, "@")
	if !isFile {
		return parseStoreURL(text, plugin)
	}
	if name == "" || strings.Contains(name, "://") {
		return storeURL{}, errors.New("@ must be followed by the name of a file that contains the URL")
	}
	f, err := os.Open(name)
	if err != nil {
		return storeURL{}, fmt.Errorf("cannot read the URL from its file: %w", err)
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, maxURLFile+1))
	if err != nil {
		return storeURL{}, fmt.Errorf("cannot read the URL from its file: %w", err)
	}
	if len(content) > maxURLFile {
		return storeURL{}, fmt.Errorf("file %s is longer than %d bytes; it must contain only the URL", name, maxURLFile)
	}
	u, err := parseStoreURL(string(content), plugin)
	if err != nil {
		return u, fmt.Errorf("file %s: %w", name, err)
	}
	// Pass on the file's name, so that the plugin reads a rotated password when it reconnects. A
	// pipe can be read only once.
	if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && u.option == "url" {
		if strings.HasPrefix(name, "@") {
			name = "./" + name
		}
		u.value = "@" + name
	}
	return u, nil
}

// redactURLs removes from message every URL in inputs that may contain a password. Errors quote
// misplaced arguments, and a store's URL is easily misplaced.
func redactURLs(message string, inputs []string) string {
	for _, input := range inputs {
		_, rest, _ := strings.Cut(input, "://")
		if strings.Contains(rest, "@") || strings.Contains(strings.ToLower(rest), "password=") {
			quoted := strconv.Quote(rest)
			message = strings.NewReplacer(rest, "…", quoted[1:len(quoted)-1], "…").Replace(message)
		}
	}
	return message
}
