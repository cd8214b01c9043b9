package hosttest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/proc"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/storekit"
)

// fipsOnly makes MD5 and SHA-1 panic in a plugin.
const fipsOnly = "GODEBUG=fips140=only"

func TestFIPSOnlyAllowsRedisScripts(t *testing.T) {
	p := redis(t)
	p.Env = []string{fipsOnly}
	p.MutualTLS = true
	open(t, p)
}

func TestFIPSOnlyAllowsWebSockets(t *testing.T) {
	tier.Nightly(t, "builds a plugin")
	server := containertest.Start(t, containers.Spec{
		Image:   "nats-2.15",
		Command: []string{"-c", "/test.conf"},
		Files:   map[string]string{"/test.conf": "jetstream {store_dir: /data}\nwebsocket {port: 8080, no_tls: true}\n"},
		Port:    8080,
		Ready:   "Server is ready",
	})

	open(t, fipsOnlyPlugin(t, "nats", "ws://"+server.Addr()))
}

func TestFIPSOnlyRefusesNativePasswords(t *testing.T) {
	tier.Nightly(t, "builds a plugin")
	server := containertest.Start(t, containertest.MariaDB("swordfish"))

	url := fmt.Sprintf("mysql://root:swordfish@%s/jobs", server.Addr())
	checkRefusedOnlyUnderFIPS(t, fipsOnlyPlugin(t, "mysql", url))
}

func TestFIPSOnlyRefusesMD5Passwords(t *testing.T) {
	tier.Nightly(t, "builds a plugin")
	spec := containertest.Postgres("swordfish", "-c", "hba_file=/hba.conf")
	spec.Files = map[string]string{"/hba.conf": "local all all trust\nhost all all all md5\n"}
	server := containertest.Start(t, spec)

	// The method md5 uses SCRAM while the password is stored for SCRAM.
	p := fipsOnlyPlugin(t, "postgres", fmt.Sprintf("postgres://postgres:swordfish@%s/postgres", server.Addr()))
	open(t, p)

	const storeAsMD5 = "SET password_encryption = md5; ALTER ROLE postgres PASSWORD 'swordfish'"
	if _, err := server.Exec(t.Context(), "psql", "-U", "postgres", "-c", storeAsMD5); err != nil {
		testerr.Fatal(t, err)
	}
	checkRefusedOnlyUnderFIPS(t, p)
}

func fipsOnlyPlugin(t *testing.T, name, url string) storekit.Plugin {
	program := proc.Program{Package: "github.com/anarchon-go/anarchon/plugins/" + name}
	return storekit.Plugin{
		Path:   program.Build(t, "anarchon-plugin-"+name),
		Config: map[string]any{"url": url, "namespace": "hosttest"},
		Env:    []string{fipsOnly},
		Logger: testLogger(t),
	}
}

// checkRefusedOnlyUnderFIPS checks that p fails with a remedy instead of a panic, and that it opens
// without the setting.
func checkRefusedOnlyUnderFIPS(t *testing.T, p storekit.Plugin) {
	t.Helper()

	c, err := storekit.Open(t.Context(), p)
	if err == nil {
		c.Close()
		t.Fatal("Open succeeded with a forbidden password hash")
	}
	if !strings.Contains(err.Error(), fipsOnly+" forbids") {
		testerr.Fatal(t, fmt.Errorf("want an error that names %s, got: %w", fipsOnly, err))
	}

	p.Env = nil
	open(t, p)
}
