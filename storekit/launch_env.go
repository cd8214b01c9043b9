package storekit

import (
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/anarchon-go/anarchon/internal/base/platform"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/storekit/internal/process"
)

// inheritedEnv lists the host's environment variables that a plugin receives: basic paths, locale,
// time zone, TLS roots and Go runtime settings. All other variables are withheld because they may
// hold the service's secrets.
var inheritedEnv = []string{
	"PATH", "HOME", "USER", "LOGNAME", "TMPDIR", "XDG_RUNTIME_DIR",
	"LANG", "LANGUAGE", "TZ", "TZDIR", "ZONEINFO",
	"SSL_CERT_FILE", "SSL_CERT_DIR",
	"GOMAXPROCS", "GOMEMLIMIT", "GOGC", "GODEBUG", "GOTRACEBACK", "GOCOVERDIR",
}

// windowsEnv lists what a plugin also receives on Windows. Sockets need SYSTEMROOT, and the
// PostgreSQL driver finds its password file through APPDATA.
var windowsEnv = []string{"SYSTEMROOT", "SYSTEMDRIVE", "PATHEXT", "TEMP", "TMP", "USERNAME", "USERPROFILE", "APPDATA", "LOCALAPPDATA"}

// launchEnv lists the variables that the host and go-plugin set per launch. A service that is itself
// a plugin has them too, with the values of its own host.
var launchEnv = []string{
	cookieKey, envRemove, process.EnvLifeline, process.EnvSocket,
	"PLUGIN_CLIENT_CERT", "PLUGIN_PROTOCOL_VERSIONS", "PLUGIN_MIN_PORT", "PLUGIN_MAX_PORT",
}

// isInherited reports whether a plugin receives a variable of the host. extra is [Plugin.Env].
func isInherited(name, value string, extra []string) bool {
	matches := func(listed string) bool { return platform.SameEnvName(listed, name) }
	if slices.ContainsFunc(extra, matches) {
		return true
	}
	if disablesGC(name, value) {
		return false
	}

	isBasic := slices.ContainsFunc(inheritedEnv, matches) || strings.HasPrefix(name, "LC_")
	isBasicOnWindows := platform.Windows && slices.ContainsFunc(windowsEnv, matches)
	return isBasic || isBasicOnWindows || demandsTLS(name, value)
}

// demandsTLS reports whether a variable is libpq's demand for TLS. A plugin inherits that demand,
// because it would otherwise send the password to any server. For libpq's other demands, see
// [inspection.WithheldPrefix].
func demandsTLS(name, value string) bool {
	isDemand := value == "require" || value == "verify-ca" || value == "verify-full"
	return isDemand && platform.SameEnvName(name, "PGSSLMODE")
}

// disablesGC reports whether a variable turns the garbage collector off. A plugin does not inherit
// such a variable, because the service and the plugin would then each grow to GOMEMLIMIT.
func disablesGC(name, value string) bool {
	if !platform.SameEnvName(name, "GOGC") {
		return false
	}
	if percent, err := strconv.Atoi(value); err == nil {
		return percent < 0
	}
	return value == "off"
}

// hasVariable reports whether env, a list of NAME=VALUE entries, sets the variable name.
func hasVariable(env []string, name string) bool {
	return slices.ContainsFunc(env, func(entry string) bool {
		entryName, _, _ := strings.Cut(entry, "=")
		return platform.SameEnvName(entryName, name)
	})
}

// pluginEnv returns a plugin's environment, except for the variables that are set per launch.
func pluginEnv(extra []string, level string) []string {
	// By default a program built with -race sleeps for a second on exit, which would delay
	// every Close.
	env := []string{envLogLevel + "=" + level, "GORACE=atexit_sleep_ms=0 " + os.Getenv("GORACE")}

	for _, kv := range os.Environ() {
		name, value, _ := strings.Cut(kv, "=")
		if isInherited(name, value, extra) {
			env = append(env, kv)
		}
	}

	for _, kv := range extra {
		if strings.Contains(kv, "=") {
			env = append(env, kv)
		}
	}
	return inspection.AppendWithheld(env)
}

// addServiceEnv adds the rest of the host's environment for an embedded plugin, because main may
// read it to choose what to embed. dropServiceEnv removes these variables again. They exclude
// launchEnv, because dropServiceEnv would otherwise remove the values of this launch.
func addServiceEnv(env []string) []string {
	own := env
	var names []string
	for _, kv := range os.Environ() {
		name, value, _ := strings.Cut(kv, "=")
		isWithheld := slices.Contains(launchEnv, name) || disablesGC(name, value)
		if name != "" && !isWithheld && !hasVariable(own, name) {
			env = append(env, kv)
			names = append(names, name)
		}
	}

	// List the names in envOfMain, and any overflow in variables with one more underscore each.
	list := envOfMain
	var listed strings.Builder
	for _, name := range names {
		if listed.Len()+len(name) > maxNameList {
			env = append(env, list+"="+listed.String())
			list += "_"
			listed.Reset()
		}
		listed.WriteString(name + "=") // "=" is the separator, because no name contains it
	}
	return append(env, list+"="+listed.String())
}

// maxNameList keeps a list of names below Linux's limit of 128 KiB for one variable. Kubernetes
// sets several variables for each service of a namespace.
const maxNameList = 127 << 10

// dropServiceEnv removes the service's arguments and environment variables, leaving this process
// with what any other plugin receives.
func dropServiceEnv() {
	os.Args = os.Args[:1]
	for list := envOfMain; hasVariable(os.Environ(), list); list += "_" {
		for name := range strings.SplitSeq(os.Getenv(list), "=") {
			os.Unsetenv(name)
		}
		os.Unsetenv(list)
	}
}
