package main

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestParseLoad(t *testing.T) {
	s, err := parseLoad("nats/2x20/together/1s/every=5s+1000/spread/10ms-2s/every=1h/fail=10+7/none+3/spread/0s")
	if err != nil {
		t.Fatal(err)
	}

	want := mix{
		{Jobs: 20, Period: 5 * time.Second, Shortest: time.Second, Longest: time.Second},
		{Jobs: 1000, Period: time.Hour, Spread: true, Shortest: 10 * time.Millisecond, Longest: 2 * time.Second, FailPercent: 10},
		{Jobs: 7},
		{Jobs: 3, Period: time.Minute, Spread: true},
	}
	if !slices.Equal(s.light.mix, want) {
		t.Errorf("mix = %+v, want %+v", s.light.mix, want)
	}
	if s.store != "nats" {
		t.Errorf("store = %q, want nats", s.store)
	}
	if s.instances != 2 {
		t.Errorf("instances = %d, want 2", s.instances)
	}
}

func TestInvalidLoadsAreRejected(t *testing.T) {
	for text, want := range map[string]string{
		"oracle/3x5/none":                 "the store must be",
		"redis/0x5/none":                  "not a number of instances",
		"redis/3":                         "not a number of jobs",
		"redis/3x5/spread":                "the handlers' durations",
		"redis/3x5/spread/2s-1s":          "not a duration or a range",
		"redis/3x5/spread/1s/every=7s":    "the period is 7s",
		"redis/3x5/spread/1s/every=0s":    "the period is 0s",
		"redis/3x5/spread/1s/every=2h":    "the period is 2h",
		"redis/3x5/together/1s/every=1h":  "must be spread",
		"redis/3x5/together/1s/fail=101":  "from 0 to 100",
		"redis/3x5/together/1s/retries=1": "the options are",
	} {
		if _, err := lightSubjects(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error = %v, want %q", text, err, want)
		}
	}
}

func TestDurationsAreEvenAndShuffled(t *testing.T) {
	m := mix{{Jobs: 1001, Shortest: time.Second, Longest: 2 * time.Second}}
	durations := m.durations()
	if !slices.Equal(durations, m.durations()) {
		t.Error("two calls returned different durations")
	}

	var firstHalf time.Duration
	for _, d := range durations[:500] {
		firstHalf += d
	}
	if mean := firstHalf / 500; (mean - 1500*time.Millisecond).Abs() > 50*time.Millisecond {
		t.Errorf("the first half of the jobs take %v on average, want about 1.5s", mean)
	}

	slices.Sort(durations)
	for rank, got := range durations {
		if want := time.Second + time.Duration(rank)*time.Millisecond; got != want {
			t.Fatalf("duration of rank %d = %v, want %v", rank, got, want)
		}
	}
}

func TestShareOfRunsFails(t *testing.T) {
	m := mix{{Jobs: 100, Period: time.Minute}, {Jobs: 100, Period: time.Minute, FailPercent: 7}}
	slot := time.Unix(1_800_000_000, 0)

	var ofSlot, ofJob int
	for job := range m.jobs() {
		if m.fails(job, slot) {
			ofSlot++
		}
	}
	for i := range 100 {
		if m.fails(150, slot.Add(time.Duration(i)*time.Minute)) {
			ofJob++
		}
	}

	if ofSlot != 7 {
		t.Errorf("%d runs of a slot fail, want 7", ofSlot)
	}
	if ofJob != 7 {
		t.Errorf("%d of a job's 100 runs fail, want 7", ofJob)
	}
}

func TestRiverKeepsAsManyRuns(t *testing.T) {
	for _, c := range []struct {
		mix  mix
		want time.Duration
	}{
		{mix{{Jobs: 50, Period: time.Minute}}, 100 * time.Minute},
		{mix{{Jobs: 4, Period: 4 * time.Second}, {Jobs: 3600, Period: time.Hour}}, 180_200 * time.Second}, // 360,400 runs at 2 a second
		{mix{{Jobs: 50}}, 0},
	} {
		if got := riverRetention(&instance{Mix: c.mix, HistorySize: 100}); got != c.want {
			t.Errorf("%+v: retention = %v, want %v", c.mix, got, c.want)
		}
	}
}
