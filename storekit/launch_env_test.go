package storekit

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/storekit/internal/process"
)

// A plugin, embedded or not, receives the names of the withheld PG* variables but not their values.
func TestWithheldVariablesAreNamed(t *testing.T) {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "PG") {
			t.Setenv(name, "")
		}
	}
	t.Setenv("PGPASSWORD", "s3cret")
	t.Setenv("PGDATABASE", "s3cret")
	t.Setenv("PGHOST", "passed")
	t.Setenv("PGUSER", "replaced")

	want := inspection.WithheldEnv + "=PGDATABASE,PGPASSWORD"
	env := pluginEnv([]string{"PGHOST", "PGUSER=app"}, "info")
	if !slices.Contains(env, want) || strings.Contains(strings.Join(env, " "), "s3cret") {
		t.Errorf("the plugin's environment is %q; want %s and no withheld value", env, want)
	}

	// The last entry lists the variables that an embedded plugin unsets.
	env = addServiceEnv(env)
	if !slices.Contains(env, want) || strings.Contains(env[len(env)-1], inspection.WithheldEnv) {
		t.Errorf("an embedded plugin does not keep %s", want)
	}
}

// Of libpq's variables, a plugin receives only a demand for TLS. The others may be meant for another
// server, as for a crontab's pg_dump.
func TestPluginInheritsOnlyDemandForTLS(t *testing.T) {
	others := map[string]string{
		"PGPASSWORD":           "another login's",
		"PGOPTIONS":            "-c default_transaction_read_only=on",
		"PGTARGETSESSIONATTRS": "standby",
		"PGDATABASE":           "another",
		"PGSSLROOTCERT":        "ca.pem",
	}
	for name, value := range others {
		t.Setenv(name, value)
	}

	for mode, want := range map[string]bool{
		"require": true, "verify-ca": true, "verify-full": true,
		"disable": false, "allow": false, "prefer": false, "no-verify": false,
	} {
		for kind, path := range map[string]string{"embedded": "", "file": selfPath(t)} {
			t.Run(mode+"/"+kind, func(t *testing.T) {
				env := runReportingService(t, []string{"PGSSLMODE=" + mode}, Plugin{Path: path}).Env
				if got := hasVariable(env, "PGSSLMODE"); got != want {
					t.Errorf("the plugin has PGSSLMODE = %v, want %v", got, want)
				}
				if ca := inspection.WithheldCAEnv + "=ca.pem"; !slices.Contains(env, ca) {
					t.Errorf("the plugin lacks %s", ca)
				}
				for name := range others {
					if hasVariable(env, name) {
						t.Errorf("the plugin has %s", name)
					}
				}
			})
		}
	}
}

func TestPluginReceivesDemandsUnderOtherNames(t *testing.T) {
	for _, name := range []string{"PGCHANNELBINDING", "PGREQUIREAUTH", "PGREQUIRESSL", "PGSSLMINPROTOCOLVERSION"} {
		t.Setenv(name, "value")
		env := pluginEnv(nil, "info")
		if want := inspection.WithheldPrefix + name + "=value"; !slices.Contains(env, want) {
			t.Errorf("the plugin lacks %s", want)
		}
		if hasVariable(env, name) {
			t.Errorf("the plugin has %s", name)
		}
	}
}

func TestPluginEnvReplacesCA(t *testing.T) {
	t.Setenv("PGSSLROOTCERT", "ca.pem")
	if env := pluginEnv([]string{"PGSSLROOTCERT="}, "info"); hasVariable(env, inspection.WithheldCAEnv) {
		t.Errorf("the plugin has %s, although Plugin.Env clears the CA", inspection.WithheldCAEnv)
	}
}

// runtimeReport describes a plugin's process.
type runtimeReport struct {
	InitialGC, ServingGC int // the GC percentage before Embed and in Configure; -1 means off
	Env                  []string
}

func readGCPercent() int {
	percent := debug.SetGCPercent(100)
	debug.SetGCPercent(percent)
	return percent
}

// actAsReportingService opens a plugin, with MutualTLS if the service's own host uses it. Its
// arguments are Plugin.Path, which is empty for the embedded plugin, and Plugin.Env. The plugin writes
// a runtimeReport to the file "report".
func actAsReportingService() {
	initialGC := readGCPercent()
	writeReport := func() {
		text, _ := json.Marshal(runtimeReport{InitialGC: initialGC, ServingGC: readGCPercent(), Env: os.Environ()})
		if err := os.WriteFile("report", text, 0o600); err != nil {
			log.Fatal(err)
		}
	}
	Embed(func(env Env) Backend { return urlBackend{newFake(env), writeReport} })

	c, err := Open(context.Background(), Plugin{
		Path:      os.Args[1],
		Config:    map[string]any{"url": "unused"},
		Env:       append(os.Args[2:], envActAs),
		MutualTLS: os.Getenv("PLUGIN_CLIENT_CERT") != "",
	})
	if err != nil {
		log.Fatal(err)
	}
	c.Close()
}

// runReportingService runs actAsReportingService with the additional variables serviceEnv.
func runReportingService(t *testing.T, serviceEnv []string, p Plugin) (report runtimeReport) {
	t.Helper()
	cmd := exec.Command(selfPath(t), append([]string{p.Path}, p.Env...)...)
	cmd.Dir = t.TempDir()
	cmd.Env = slices.Concat(os.Environ(), serviceEnv, []string{envActAs + "=reports its runtime", "GORACE=atexit_sleep_ms=0"})
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("the service failed: %v\n%s", err, out)
	}

	text, err := os.ReadFile(filepath.Join(cmd.Dir, "report"))
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &report); err != nil {
		t.Fatal(err)
	}
	return report
}

func TestPluginGCPercent(t *testing.T) {
	for _, tt := range []struct {
		name, serviceGOGC string
		pluginEnv         []string
		initial, serving  int
	}{
		{"default", "", nil, 100, pluginGC},
		{"number", "50", nil, 50, 50},
		{"off", "off", nil, 100, pluginGC},
		{"negative", "-2", nil, 100, pluginGC},
		{"Env sets off", "50", []string{"GOGC=off"}, -1, -1},
		{"Env passes off", "off", []string{"GOGC"}, -1, -1},
	} {
		for kind, path := range map[string]string{"embedded": "", "file": selfPath(t)} {
			t.Run(tt.name+"/"+kind, func(t *testing.T) {
				report := runReportingService(t, []string{"GOGC=" + tt.serviceGOGC}, Plugin{Path: path, Env: tt.pluginEnv})
				if report.InitialGC != tt.initial {
					t.Errorf("GC percentage during initialization = %d, want %d", report.InitialGC, tt.initial)
				}
				if report.ServingGC != tt.serving {
					t.Errorf("GC percentage while serving = %d, want %d", report.ServingGC, tt.serving)
				}
			})
		}
	}
}

// A service that is itself a plugin has variables from an outer host. Its embedded plugin must get
// the values that the service sets for the launch.
func TestServiceIsItselfAPlugin(t *testing.T) {
	ofGoPlugin := []string{"PLUGIN_CLIENT_CERT", "PLUGIN_PROTOCOL_VERSIONS", "PLUGIN_MIN_PORT", "PLUGIN_MAX_PORT", process.EnvSocket}
	for host, names := range map[string][]string{
		"go-plugin": ofGoPlugin,
		"anarchon":  append(ofGoPlugin, cookieKey, process.EnvLifeline),
	} {
		t.Run(host, func(t *testing.T) {
			outer := []string{"PLUGIN_MULTIPLEX_GRPC=true", "PLUGIN_UNIX_SOCKET_GROUP=outer"}
			for _, name := range names {
				outer = append(outer, name+"=outer")
			}

			report := runReportingService(t, outer, Plugin{})
			for _, name := range names {
				if !hasVariable(report.Env, name) {
					t.Errorf("the plugin has lost %s", name)
				}
			}
			for _, entry := range outer {
				if slices.Contains(report.Env, entry) {
					t.Errorf("the plugin has the outer host's %s", entry)
				}
			}
		})
	}
}
