//go:build linux

package main

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// BenchmarkCronIdleMemory reports the memory of "anarchon cron" and all its child processes with
// 1,000 lines that are not due. RSS counts a shared page once for each process that maps it, and
// PSS divides the page among those processes. Run it with -benchtime 1x.
func BenchmarkCronIdleMemory(b *testing.B) {
	c := newCronCluster(b)
	var text strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&text, "%d %d 29 2 * /bin/echo customer %d\n", i%60, i/60, i)
	}
	c.writeCrontab(text.String())
	h := c.start()
	for b.Loop() {
		time.Sleep(15 * time.Second) // includes the registration of the jobs and a poll of the store
	}
	pids := processTree(b, strconv.Itoa(h.cmd.Process.Pid))
	var rss, pss float64
	for _, pid := range pids {
		r, p := processMegabytes(b, pid, "Rss"), processMegabytes(b, pid, "Pss")
		name, _ := os.Readlink("/proc/" + pid + "/exe")
		b.Logf("%s: RSS %.1f MB, PSS %.1f MB, anonymous %.1f MB", name, r, p, processMegabytes(b, pid, "Anonymous"))
		rss, pss = rss+r, pss+p
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(rss, "RSS-MB")
	b.ReportMetric(pss, "PSS-MB")
	b.ReportMetric(float64(len(pids)), "processes")
	h.stop()
}

// BenchmarkCronStartDelay reports the time from a grant, as the store recorded it, until the
// command reads the clock. The time includes the store's commit and starting sh and date. Each
// iteration takes a second; run it with -benchtime 30x.
func BenchmarkCronStartDelay(b *testing.B) {
	c := newCronCluster(b)
	c.writeCrontab("# anarchon: name=clock history-size=10000\n" + `@every 1s date "+$ANARCHON_TOKEN \%s\%N" >>"$DIR/starts"` + "\n")
	h := c.start()
	for n := 1; b.Loop(); n++ {
		await.Until(b, "the next run", func() bool { return len(completeLines(b, c.path("starts"))) >= n })
	}
	h.stop()
	grantedAt := map[store.Token]time.Time{}
	for _, a := range c.openStore()("clock") {
		grantedAt[a.Token] = time.UnixMilli(a.StartedAt)
	}
	var delays []float64 // in milliseconds
	for _, line := range completeLines(b, c.path("starts")) {
		var token store.Token
		var nanos int64
		if _, err := fmt.Sscan(line, &token, &nanos); err != nil || grantedAt[token].IsZero() {
			b.Fatalf("the line %q matches no grant: %v", line, err)
		}
		delays = append(delays, time.Unix(0, nanos).Sub(grantedAt[token]).Seconds()*1000)
	}
	slices.Sort(delays)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(delays[len(delays)/2], "median-ms")
	b.ReportMetric(delays[len(delays)-1], "max-ms")
}

// processTree returns the ids of a process and its descendants.
func processTree(b *testing.B, root string) []string {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		b.Fatal(err)
	}
	tree := []string{root}
	for _, e := range entries {
		if parent, isAlive := liveParent(e.Name()); isAlive && parent == root {
			tree = append(tree, processTree(b, e.Name())...)
		}
	}
	return tree
}

// processMegabytes returns a field of the process's smaps_rollup, in millions of bytes.
func processMegabytes(b *testing.B, pid, field string) float64 {
	for _, line := range completeLines(b, "/proc/"+pid+"/smaps_rollup") {
		var kibibytes float64
		if _, err := fmt.Sscanf(line, field+": %f kB", &kibibytes); err == nil {
			return kibibytes * 1024 / 1e6
		}
	}
	b.Fatalf("process %s reports no %s", pid, field)
	return 0
}
