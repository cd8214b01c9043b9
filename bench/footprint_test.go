package bench

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/bench/footprint"
	"github.com/anarchon-go/anarchon/bench/internal/rig"
)

const (
	footprintReplicas = 3
	footprintPeriod   = 4   // seconds between slots
	footprintSeconds  = 120 // length of the measurement
	megabyte          = 1 << 20
)

// TestFootprint measures what a scheduler adds to the binary and the memory of a small service, while
// no job is due and under load. All deployments run side by side.
//
// The plugin has its default GOGC of 150. Measured side by side, 400 costs 11 MB under load, saves about
// 5% of the instance CPU, and raises the peak throughput by up to about 7%.
func TestFootprint(t *testing.T) {
	s := newServer(t, "postgres")
	baseline := buildService(t, "baseline")
	anarchon := buildService(t, "anarchon")
	river := buildService(t, "river")

	inHalfAYear := fmt.Sprintf("-cron=0 0 0 1 %d *", time.Now().AddDate(0, 6, 0).Month())
	atSecond := func(offset int) string { return fmt.Sprintf("-cron=%d/%d * * * * *", offset, footprintPeriod) }
	idle := []*deployment{
		deploy(t, s, "baseline", baseline),
		deploy(t, s, "anarchon_idle", anarchon, inHalfAYear),
		deploy(t, s, "inprocess_idle", anarchon, inHalfAYear, "-in-process"),
		deploy(t, s, "river_idle", river, inHalfAYear),
	}
	loaded := []*deployment{
		deploy(t, s, "anarchon_loaded", anarchon, atSecond(0)),
		deploy(t, s, "inprocess_loaded", anarchon, atSecond(1), "-in-process"),
		deploy(t, s, "river_loaded", river, atSecond(3)),
	}

	// An idle process keeps the garbage of its startup until the runtime forces a collection, which it
	// does after two minutes.
	time.Sleep(150 * time.Second)
	measureDeployments(t, append(idle, loaded...))

	// The limit allows for a slot at the edge of the measurement.
	const due = footprint.Jobs * footprintSeconds / footprintPeriod
	for _, d := range loaded {
		t.Logf("%s: instance CPU per run %v", d.name, d.cpu/time.Duration(max(d.runs, 1)))
		atLeast(t, d.name+": runs started / due", float64(d.runs)/due, 0.95)
	}

	embedded, peer := loaded[0], loaded[2]
	atMost(t, "memory under load, anarchon / River", embedded.memory/peer.memory, 2.1)
}

// buildService builds a program below footprint with Go's default flags, and returns the binary. It
// logs the binary's size with and without the symbol table and the debug information.
func buildService(t *testing.T, name string) []byte {
	binary := linkService(t, name, "")
	stripped := linkService(t, name, "-s -w")
	t.Logf("%s: binary of %.1f MB, stripped %.1f MB", name, float64(len(binary))/megabyte, float64(len(stripped))/megabyte)
	return binary
}

// linkService returns the binary of a program below footprint, linked with ldflags.
func linkService(t *testing.T, name, ldflags string) []byte {
	path := filepath.Join(t.TempDir(), name)
	if out, err := exec.Command("go", "build", "-ldflags="+ldflags, "-o", path, "./footprint/"+name).CombinedOutput(); err != nil {
		t.Fatalf("building %s: %v\n%s", name, err, out)
	}

	binary, err := os.ReadFile(path)
	check(t, err)
	return binary
}

// deployment is the replicas of a service, which share a database.
type deployment struct {
	name  string
	addrs []string

	// measureDeployments sets these totals of all replicas and their plugins.
	pids []int
	runs int64
	cpu  time.Duration

	memory float64 // the median per replica, in bytes
}

// deploy creates the database name, and runs the replicas until the test ends.
func deploy(t *testing.T, s server, name string, binary []byte, args ...string) *deployment {
	args = append(args, "-url="+createDatabase(t, s, name))
	d := &deployment{name: name}
	for range footprintReplicas {
		// Replicas that shared a file would share its pages, and appear smaller than on separate machines.
		path := filepath.Join(t.TempDir(), name)
		check(t, os.WriteFile(path, binary, 0o700))
		d.addrs = append(d.addrs, startReplica(t, path, args))
	}
	return d
}

// createDatabase creates a database with River's tables, and returns its URL.
func createDatabase(t *testing.T, s server, name string) string {
	_, err := s.connectPostgres(t).Exec(t.Context(), "CREATE DATABASE "+name)
	check(t, err)

	url := strings.TrimSuffix(s.url, "postgres") + name
	migrateRiver(t, url)
	return url
}

// startReplica starts a service and returns its address.
func startReplica(t *testing.T, path string, args []string) (addr string) {
	cmd := exec.Command(path, args...)
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	check(t, err)
	stdout, err := cmd.StdoutPipe()
	check(t, err)

	check(t, cmd.Start())
	t.Cleanup(func() {
		stdin.Close()
		cmd.Wait()
	})

	_, err = fmt.Fscanln(stdout, &addr)
	check(t, err)
	return addr
}

// measureDeployments samples the memory every second, and logs the median per replica.
func measureDeployments(t *testing.T, deployments []*deployment) {
	for _, d := range deployments {
		d.pids, d.runs, d.cpu = d.readCounters(t)
	}

	totals := make([][]float64, len(deployments))
	anonymous := make([][]float64, len(deployments))
	start := time.Now()
	for second := range time.Duration(footprintSeconds) {
		for i, d := range deployments {
			sum := d.readMemory(t)
			totals[i] = append(totals[i], float64(sum.Total)/footprintReplicas)
			anonymous[i] = append(anonymous[i], float64(sum.Anonymous)/footprintReplicas)
		}
		time.Sleep(time.Until(start.Add((second + 1) * time.Second)))
	}

	for i, d := range deployments {
		_, runs, cpu := d.readCounters(t)
		d.runs = runs - d.runs
		d.cpu = cpu - d.cpu
		d.memory = median(totals[i])
		t.Logf("%s: %.1f MB per replica, of which %.1f MB are anonymous", d.name, d.memory/megabyte, median(anonymous[i])/megabyte)
	}
}

// readCounters returns the deployment's processes, and their runs and CPU time since they started.
func (d *deployment) readCounters(t *testing.T) (pids []int, runs int64, cpu time.Duration) {
	for _, addr := range d.addrs {
		response, err := http.Get("http://" + addr)
		check(t, err)
		var status footprint.Status
		err = json.NewDecoder(response.Body).Decode(&status)
		response.Body.Close()
		check(t, err)

		pids = append(pids, status.PIDs...)
		runs += status.Runs
	}

	for _, pid := range pids {
		used, err := rig.ProcessCPU(pid)
		check(t, err)
		cpu += used
	}
	return pids, runs, cpu
}

// readMemory returns the memory of all replicas and their plugins.
func (d *deployment) readMemory(t *testing.T) (sum rig.Memory) {
	for _, pid := range d.pids {
		memory, err := rig.ProcessMemory(pid)
		check(t, err)
		sum.Total += memory.Total
		sum.Anonymous += memory.Anonymous
	}
	return sum
}
