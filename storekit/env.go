package storekit

import (
	"os"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/internal/withheldenv"
)

// passedOn are the host's variables that a plugin may see: what a program needs
// to find its home, its words, its clock and its certificates, and what an
// operator sets for the Go runtime. Everything else stays with the host; secrets
// of the service most of all.
var passedOn = []string{
	"PATH", "HOME", "USER", "LOGNAME", "TMPDIR", "XDG_RUNTIME_DIR",
	"LANG", "LANGUAGE", "TZ", "TZDIR", "ZONEINFO",
	"SSL_CERT_FILE", "SSL_CERT_DIR",
	"GOMAXPROCS", "GOMEMLIMIT", "GOGC", "GODEBUG", "GOTRACEBACK", "GOCOVERDIR",
}

// pluginEnv makes a plugin's environment, without what a launch adds.
func pluginEnv(extra []string, level string) []string {
	// A program with the race detector would linger at its end for as long as it may take to exit.
	env := []string{envLogLevel + "=" + level, "GORACE=atexit_sleep_ms=0 " + os.Getenv("GORACE")}
	for _, kv := range os.Environ() {
		name, _, _ := strings.Cut(kv, "=")
		if slices.Contains(passedOn, name) || strings.HasPrefix(name, "LC_") || slices.Contains(extra, name) {
			env = append(env, kv)
		}
	}
	for _, kv := range extra {
		if strings.Contains(kv, "=") {
			env = append(env, kv)
		}
	}
	return withheldenv.Append(env)
}

// asMain adds the rest of the host's environment for a program that is started again to be
// its own plugin: main may look into it to choose what to embed. [forgetMain] takes it away.
func asMain(env []string) []string {
	var names strings.Builder
	for _, kv := range os.Environ() {
		name, _, _ := strings.Cut(kv, "=")
		if name != "" && !slices.ContainsFunc(env, func(has string) bool { return strings.HasPrefix(has, name+"=") }) {
			env = append(env, kv)
			names.WriteString(name + "=")
		}
	}
	return append(env, envOfMain+"="+names.String())
}

// forgetMain leaves this process the arguments and the environment that every plugin has.
func forgetMain() {
	os.Args = os.Args[:1]
	for name := range strings.SplitSeq(os.Getenv(envOfMain), "=") {
		os.Unsetenv(name)
	}
	os.Unsetenv(envOfMain)
}
