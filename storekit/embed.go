package storekit

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
)

// Embed makes this program carry a plugin: a service and its plugin can then be
// deployed as one file. [Open] starts the program itself once more, which becomes
// the plugin; so it is still a process of its own, with all that this is good for.
//
//	func main() {
//		storekit.Embed(sqlitestore.New)
//		…
//		plugin, err := storekit.Open(ctx, storekit.Plugin{Name: "sqlite", …})
//
// Call it first thing in main, before files are opened or anything is printed: all
// that comes before it, package initialization included, happens in the plugin's
// process too. In that process it serves the plugin and does not return. Until then
// that process has the service's arguments and environment, so that main may choose by
// them what it embeds; the backend has neither, as in every plugin.
//
// The name is that of the factory's Info; [Open] needs none if this is the only
// embedded plugin. An embedded plugin is found before all
// others of its name; a [Plugin.Path] with a slash overrides it. A program may embed several
// plugins; Embed panics if two have the same name.
//
// Who names the program's file as a plugin, as `anarchon runs -plugin ./service` does,
// gets the plugin in it, of several the one that is embedded first. The service in it
// does not start; a variable by which it chooses is given with -env.
//
// What it costs: the driver and its dependencies are linked into the service.
func Embed(factory Factory) {
	if factory == nil {
		panic("storekit: Embed got no factory: give it one, such as sqlitestore.New")
	}
	name := factory(Env{Logger: slog.New(slog.DiscardHandler)}).Info().Name
	if asked := isEmbedded(); asked == name || asked == anyEmbedded {
		os.Setenv(envEmbedded, name)
		forgetMain()
		Serve(factory)
		os.Exit(0)
	}
	embedded.Lock()
	defer embedded.Unlock()
	if slices.Contains(embedded.names, name) {
		panic(fmt.Sprintf("storekit: two embedded plugins have the name %q", name))
	}
	embedded.names = append(embedded.names, name)
}

// embeddedWords says which plugins this program carries, for whoever looks for one that
// it does not.
func embeddedWords() string {
	return "this program carries " + cmp.Or(strings.Join(embeddedNames(), ", "), "no plugin itself")
}

// embeddedNames are those of the plugins that this program carries, in order.
func embeddedNames() []string {
	embedded.Lock()
	defer embedded.Unlock()
	return slices.Sorted(slices.Values(embedded.names))
}

// embedded are the plugins that this program carries.
var embedded struct {
	sync.Mutex
	names []string
}

// isEmbedded returns the name of the plugin that this process was started to be,
// "" if it is none that is embedded.
func isEmbedded() string {
	if os.Getenv(cookieKey) != cookieValue {
		return ""
	}
	return os.Getenv(envEmbedded)
}

// findEmbedded returns the file of the program if it carries the plugin.
func findEmbedded(p Plugin) (path string, found bool, err error) {
	switch name := isEmbedded(); name {
	case "":
	case anyEmbedded:
		return "", false, errors.New("this program was started as a plugin, and it is a service that opens one: name the plugin's own file, or carry the plugin (call storekit.Embed first thing in main)")
	default:
		// Starting plugins from here would go on and on.
		return "", false, fmt.Errorf("this process was started as the embedded plugin %q and must not open one: call storekit.Embed first thing in main, and for the same plugins each time (%s this time)", name, embeddedWords())
	}
	if !slices.Contains(embeddedNames(), p.target()) {
		return "", false, nil
	}
	if runtime.GOOS == "linux" {
		// The file that runs, also after another one was put in its place.
		return "/proc/self/exe", true, nil
	}
	path, err = os.Executable()
	return path, true, err
}
