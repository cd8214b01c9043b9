package rig

import (
	"os"
	"testing"
	"time"
)

func TestParseStat(t *testing.T) {
	// A name may hold spaces and parentheses. The user and system times are 150 and 50 ticks of 10 ms.
	got, err := parseStat("42 (a (b) c) S 1 42 42 0 -1 4194560 9 8 7 6 150 50 30 20 20 0 12 0 777 99999 256 18446744073709551615\n")
	if want := 2 * time.Second; err != nil || got != want {
		t.Errorf("%v, %v; want %v", got, err, want)
	}
	for _, bad := range []string{"", "42 (a) S 1 2 3", "42 (a) S 1 42 42 0 -1 4194560 9 8 7 6 x 50 30 20 20 0 12 0 777 99999 256 1"} {
		if got, err := parseStat(bad); err == nil {
			t.Errorf("parseStat(%q) = %v, want an error", bad, got)
		}
	}
}

func TestParsePSS(t *testing.T) {
	got, err := parsePSS("55d0-7ffc ---p 00000000 00:00 0    [rollup]\nRss:     4096 kB\nPss:     1024 kB\nPss_Anon: 512 kB\n")
	if want := (Memory{Total: 1 << 20, Anonymous: 1 << 19}); err != nil || got != want {
		t.Errorf("parsePSS = %+v, %v; want %+v", got, err, want)
	}
	for _, bad := range []string{"", "Rss: 1 kB\n", "Pss: x kB\n", "Pss: 1 kB\n"} {
		if got, err := parsePSS(bad); err == nil {
			t.Errorf("parsePSS(%q) = %+v, want an error", bad, got)
		}
	}

	if n, err := ProcessMemory(os.Getpid()); err != nil || n.Total < 1<<20 {
		t.Errorf("ProcessMemory of this process = %+v, %v; want at least 1 MiB of memory", n, err)
	}
}

func TestParseCPU(t *testing.T) {
	if got, err := parseCPU("123456789\n"); err != nil || got != 123456789 {
		t.Errorf("parseCPU = %d, %v; want 123456789", got, err)
	}
	for _, bad := range []string{"", "none", "1 2"} {
		if got, err := parseCPU(bad); err == nil {
			t.Errorf("parseCPU(%q) = %v, want an error", bad, got)
		}
	}
}
