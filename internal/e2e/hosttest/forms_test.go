package hosttest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

func init() { roles["memory"] = memoryMain }

// forms are the two ways to run a backend.
var forms = map[string]func(file string) storekit.Plugin{
	"process": sqlite,
	"in process": func(file string) storekit.Plugin {
		return storekit.Plugin{InProcess: sqlitestore.New, Config: map[string]any{"path": file}}
	},
}

// BenchmarkForms compares a plugin process with an in-process backend on single claims, concurrent
// claims, and the memory of an instance with an open store. The database is on a RAM disk if there
// is one, so that disk latency does not hide the difference.
func BenchmarkForms(b *testing.B) {
	dir, err := os.MkdirTemp("/dev/shm", "anarchon-bench")
	if err != nil {
		dir = b.TempDir()
	}
	defer os.RemoveAll(dir)
	var job atomic.Int64
	for _, form := range []string{"process", "in process"} {
		p := forms[form](filepath.Join(dir, form))
		p.Logger = quietLogger()
		c := open(b, p)
		claim := func(b *testing.B) {
			a, err := c.Claim(context.Background(), store.ClaimRequest{
				Job: fmt.Sprint("job ", job.Add(1)), Slot: time.Now().UnixMilli(), ID: store.NewClaimID(), Instance: "bench", Reason: store.ReasonScheduled,
				Lease: 30 * time.Second, MaxEarly: time.Second, MaxLate: time.Minute, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 10,
			})
			if err != nil || a.Verdict != store.VerdictWon {
				b.Errorf("%+v, %v", a, err)
			}
		}
		b.Run(form+"/alone", func(b *testing.B) {
			for b.Loop() {
				claim(b)
			}
		})
		b.Run(form+"/256 callers", func(b *testing.B) {
			b.SetParallelism(256 / runtime.GOMAXPROCS(0))
			b.RunParallel(func(pb *testing.PB) {
				for pb.Next() {
					claim(b)
				}
			})
			b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "claims/s")
		})
		b.Run(form+"/memory", func(b *testing.B) {
			cmd := exec.Command(os.Args[0], form, filepath.Join(dir, "memory"))
			cmd.Env = append(os.Environ(), envRole+"=memory")
			out, err := cmd.Output()
			kB, numberErr := strconv.Atoi(string(out))
			if err != nil || numberErr != nil {
				b.Fatalf("%v, %q", err, out)
			}
			b.ReportMetric(float64(kB)/1000, "MB")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// memoryMain is a service that opens its store and prints the memory used by itself and its plugin.
func memoryMain(args []string) int {
	ctx := context.Background()
	c, err := storekit.Open(ctx, forms[args[0]](args[1]))
	if err != nil {
		fmt.Println(err)
		return 1
	}
	defer c.Close()
	if _, err := c.Describe(ctx); err != nil {
		fmt.Println(err)
		return 1
	}
	kB := memoryKB(os.Getpid())
	if pid := c.PID(); pid != os.Getpid() {
		kB += memoryKB(pid)
	}
	fmt.Print(kB)
	return 0
}

var pss = regexp.MustCompile(`(?m)^Pss: +(\d+) kB`)

// memoryKB returns a process's proportional set size in kB, which includes its share of shared
// memory.
func memoryKB(pid int) int {
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", pid))
	if m := pss.FindSubmatch(b); m != nil {
		kB, _ := strconv.Atoi(string(m[1]))
		return kB
	}
	return 0
}
