package bench

import (
	"bytes"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // for lockRow

	"github.com/anarchon-go/anarchon/bench/internal/rig"
	"github.com/anarchon-go/anarchon/bench/slowinstance/workload"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
)

// slowServer is the server of a cell, with a fault that can be switched on and off.
type slowServer struct {
	slowCell
	slowColumn
	url       string // leads through network and meter
	directURL string
	network   *network // nil unless the cell has an outage or a distance
	meter     *trafficMeter
	container *containers.Container
	quota     rig.Quota
	isSlow    atomic.Bool
}

// slowSyncMarker is the file in the container whose existence makes syncs slow.
const slowSyncMarker = "/dev/shm/slow-sync"

// startSlowServer starts the server of a cell, and fills its histories.
func startSlowServer(t *testing.T, cell slowCell) *slowServer {
	s := &slowServer{slowCell: cell, slowColumn: slowColumns[cell.column]}
	s.container = containertest.Start(t, s.spec(t))
	s.directURL = rig.URL(s.server, s.container.Addr())

	var err error
	s.quota, err = rig.QuotaOf(t.Context(), s.container)
	check(t, err)

	addr := s.container.Addr()
	switch s.column {
	case "pgbouncer":
		addr = startPgBouncer(t, s.container)
	case "cluster":
		s.announceCluster(t, addr)
		s.createCluster(t)
	}

	start := time.Now()
	s.fillHistories(t)
	t.Logf("filling the histories took %.1f s", time.Since(start).Seconds())

	addr = s.startProxies(t, addr)
	s.url = rig.URL(s.server, addr)
	if s.column == "cluster" {
		s.announceCluster(t, addr)
	}
	return s
}

// spec returns the configuration of the container. MySQL has a binary log by default.
func (s *slowServer) spec(t *testing.T) containers.Spec {
	spec := rig.Servers[s.server]
	switch s.column {
	case "mariadb":
		spec.Command = slices.Concat(spec.Command, []string{"--log-bin=binlog", "--sync-binlog=1"})
	case "cluster":
		spec.Command = slices.Concat(spec.Command, []string{"--cluster-enabled", "yes"})
	}

	if s.sync > 0 {
		spec = withSlowSync(t, spec, s.sync)
	}
	return spec
}

// startProxies starts the proxies before the address target, and returns the address for clients.
func (s *slowServer) startProxies(t *testing.T, target string) string {
	s.meter = &trafficMeter{countRequests: countRoundTrip, rewrite: func(request []byte) []byte {
		if !s.isSlow.Load() || s.statement == 0 {
			return request
		}
		return statementDelayers[s.server](request, s.statement)
	}}
	s.meter.start(t, target)
	if s.outage == 0 && s.distance == 0 {
		return s.meter.addr
	}

	s.network = startNetwork(t, s.meter.addr, s.distance)
	return s.network.addr
}

// createCluster makes the server a Redis Cluster of one node. A namespace uses only one node of any Cluster.
func (s *slowServer) createCluster(t *testing.T) {
	_, err := s.container.Exec(t.Context(), "redis-cli", "-e", "cluster", "addslotsrange", "0", "16383")
	check(t, err)

	await.Success(t, "the Cluster's start", func() error {
		info, err := s.container.Exec(t.Context(), "redis-cli", "cluster", "info")
		if err == nil && !strings.Contains(info, "cluster_state:ok") {
			return errors.New(info)
		}
		return err
	})
}

// announceCluster makes the Cluster direct its clients to addr.
func (s *slowServer) announceCluster(t *testing.T, addr string) {
	tcp, err := net.ResolveTCPAddr("tcp4", addr)
	check(t, err)

	_, err = s.container.Exec(t.Context(), "redis-cli", "-e", "config", "set",
		"cluster-announce-ip", tcp.IP.String(), "cluster-announce-port", fmt.Sprint(tcp.Port))
	check(t, err)
}

// lockedJob is a minutely job whose handler is still running at incidentStart.
const lockedJob = 5

// lockRow locks the row of lockedJob for the duration s.lock, as an operator's open transaction does.
func (s *slowServer) lockRow(t *testing.T) error {
	driver := "mysql"
	query := fmt.Sprintf("SELECT 1 FROM anarchon WHERE k = 'job.default.%s' FOR UPDATE", workload.Name(lockedJob))
	if s.server == "postgres" {
		driver = "pgx"
		query = fmt.Sprintf("SELECT 1 FROM anarchon.job WHERE name = '%s' FOR UPDATE", workload.Name(lockedJob))
	}

	db, err := sql.Open(driver, s.directURL)
	if err != nil {
		return err
	}
	defer db.Close()

	tx, err := db.BeginTx(t.Context(), nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()

	if err := tx.QueryRow(query).Scan(new(int)); err != nil {
		return err
	}
	time.Sleep(s.lock)
	return nil
}

// setSlow switches the slow syncs, the slow statements and the CPU quota on or off.
func (s *slowServer) setSlow(t *testing.T, isSlow bool) {
	s.isSlow.Store(isSlow)

	if s.cores > 0 && !isSlow {
		check(t, s.quota.Set(t.Context(), float64(runtime.NumCPU())))
	}

	// Under the quota, a command in the container would take long.
	if s.sync > 0 {
		command := "rm"
		if isSlow {
			command = "touch"
		}
		_, err := s.container.Exec(t.Context(), command, slowSyncMarker)
		check(t, err)
	}

	if s.cores > 0 && isSlow {
		check(t, s.quota.Set(t.Context(), s.cores))
	}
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

// statementDelayers holds, for each server, a function that makes a request take longer if it begins a
// statement. The function returns the request to forward.
var statementDelayers = map[string]func(request []byte, delay time.Duration) []byte{
	"postgres": delayPostgres,
	"mariadb":  delayMySQL,
	"mysql":    delayMySQL,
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

// delayMySQL lets the server sleep before a query that uses the table. A delay in the proxy would
// leave a transaction idle, which the server ends after 2 s.
func delayMySQL(request []byte, delay time.Duration) []byte {
	const header, comQuery = 5, 0x03 // three bytes of length, the sequence number 0, and the command
	isQuery := len(request) > header && request[3] == 0 && request[4] == comQuery
	if !isQuery || !bytes.Contains(request, []byte("anarchon")) {
		return request
	}

	sleep := fmt.Appendf(nil, "DO SLEEP(%v); ", delay.Seconds())
	length := binary.LittleEndian.Uint32(request) + uint32(len(sleep))
	return slices.Concat(binary.LittleEndian.AppendUint32(nil, length), []byte{comQuery}, sleep, request[header:])
}
