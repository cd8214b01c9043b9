package bench

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/bench/slowinstance/workload"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
)

// fault is a way in which a server is slow. The zero value is a healthy server.
type fault struct {
	sync      time.Duration // is added to each sync of the disk
	statement time.Duration // is added to each statement, but not to logins and pings
	cores     float64       // the server's CPU quota; 0 means none
}

// slowServer is a server with a fault that can be switched on and off.
type slowServer struct {
	fault
	backend   string // for workload.Config
	url       string // leads through meter
	meter     *trafficMeter
	container *containers.Container
	quota     rig.Quota
	isSlow    atomic.Bool
}

// slowSyncMarker is the file in the container whose existence makes syncs slow.
const slowSyncMarker = "/dev/shm/slow-sync"

// startSlowServer starts the server of a column of TestSlowStore.
func startSlowServer(t *testing.T, column string, f fault) *slowServer {
	s := &slowServer{fault: f, backend: column}
	name := column
	switch column {
	case "mariadb":
		s.backend = "mysql"
	case "pgbouncer":
		s.backend = "postgres"
		name = "postgres"
	case workload.River:
		name = "postgres"
	}

	spec := rig.Servers[name]
	if f.sync > 0 {
		spec = withSlowSync(t, spec, f.sync)
	}
	s.container = containertest.Start(t, spec)

	var err error
	s.quota, err = rig.QuotaOf(t.Context(), s.container)
	check(t, err)

	addr := s.container.Addr()
	switch column {
	case "pgbouncer":
		addr = startPgBouncer(t, s.container)
	case workload.River:
		migrateRiver(t, rig.URL(name, addr))
	}

	s.meter = &trafficMeter{countRequests: countRoundTrip, rewrite: func(request []byte) []byte {
		if !s.isSlow.Load() || f.statement == 0 {
			return request
		}
		return statementDelayers[name](request, f.statement)
	}}
	s.meter.start(t, addr)
	s.url = rig.URL(name, s.meter.addr)
	return s
}

// setSlow switches the fault on or off.
func (s *slowServer) setSlow(t *testing.T, isSlow bool) {
	s.isSlow.Store(isSlow)

	var err error
	switch {
	case s.sync > 0 && isSlow:
		_, err = s.container.Exec(t.Context(), "touch", slowSyncMarker)
	case s.sync > 0:
		_, err = s.container.Exec(t.Context(), "rm", slowSyncMarker)
	case s.cores > 0 && isSlow:
		err = s.quota.Set(t.Context(), s.cores)
	case s.cores > 0:
		err = s.quota.Set(t.Context(), float64(runtime.NumCPU()))
	}
	check(t, err)
}

// withSlowSync returns spec with the library of testdata/slowsync.c.
func withSlowSync(t *testing.T, spec containers.Spec, delay time.Duration) containers.Spec {
	file := filepath.Join(t.TempDir(), "slowsync.so")
	output, err := exec.Command("cc", "-O2", "-shared", "-fPIC", "-nostdlib", "-fno-stack-protector",
		fmt.Sprintf("-DDELAY_MS=%d", delay.Milliseconds()), fmt.Sprintf("-DMARKER=%q", slowSyncMarker),
		"-o", file, "testdata/slowsync.c").CombinedOutput()
	if err != nil {
		t.Fatalf("compiling slowsync.c: %v\n%s", err, output)
	}
	library, err := os.ReadFile(file)
	check(t, err)

	spec.Files = map[string]string{"/slowsync.so": string(library)}
	env := map[string]string{"LD_PRELOAD": "/slowsync.so"}
	maps.Copy(env, spec.Env)
	spec.Env = env
	return spec
}

// startPgBouncer starts a transaction pooler before server, and returns its address.
func startPgBouncer(t *testing.T, server *containers.Container) string {
	ip, err := server.IP(t.Context())
	check(t, err)

	env := map[string]string{"SERVER_HOST": ip}
	env["POSTGRES_PASSWORD"] = server.Spec().Env["POSTGRES_PASSWORD"]
	return containertest.Start(t, containers.Spec{Image: "pgbouncer", Port: 6432, Ready: "process up", Env: env}).Addr()
}

// migrateRiver creates River's tables in the database at url.
func migrateRiver(t *testing.T, url string) {
	pool, err := pgxpool.New(t.Context(), url)
	check(t, err)
	defer pool.Close()

	migrator, err := rivermigrate.New(riverpgxv5.New(pool), &rivermigrate.Config{Logger: quiet})
	check(t, err)
	_, err = migrator.Migrate(t.Context(), rivermigrate.DirectionUp, nil)
	check(t, err)
}

// statementDelayers holds, for each server, a function that makes a request take longer if it begins a
// statement. The function returns the request to forward.
var statementDelayers = map[string]func(request []byte, delay time.Duration) []byte{
	"postgres": delayPostgres,
	"mariadb":  delayMariaDB,
	"redis":    delayRedis,
}

// delayPostgres delays a Bind message, with which a client executes a prepared statement. Pings, BEGIN
// and COMMIT are Query messages.
func delayPostgres(request []byte, delay time.Duration) []byte {
	if request[0] == 'B' {
		time.Sleep(delay)
	}
	return request
}

// redisWork matches a pipeline that begins with any command of the backend but those of a login and a probe.
var redisWork = regexp.MustCompile(`(?i)^\*\d+\r\n\$\d+\r\n(eval|h?m?get|z|x|s(members|can)|info|wait)`)

func delayRedis(request []byte, delay time.Duration) []byte {
	if redisWork.Match(request) {
		time.Sleep(delay)
	}
	return request
}

// delayMariaDB lets the server sleep before a query that uses the table. A delay in the proxy would
// leave a transaction idle, which the server ends after 2 s.
func delayMariaDB(request []byte, delay time.Duration) []byte {
	const header, comQuery = 5, 0x03 // three bytes of length, the sequence number 0, and the command
	isQuery := len(request) > header && request[3] == 0 && request[4] == comQuery
	if !isQuery || !bytes.Contains(request, []byte("anarchon")) {
		return request
	}

	sleep := fmt.Appendf(nil, "DO SLEEP(%v); ", delay.Seconds())
	length := binary.LittleEndian.Uint32(request) + uint32(len(sleep))
	return slices.Concat(binary.LittleEndian.AppendUint32(nil, length), []byte{comQuery}, sleep, request[header:])
}
