package main

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestSlowdownRow(t *testing.T) {
	first := time.Unix(1_800_000_000, 0)
	s := subject{name: "some", store: "mariadb", due: dueInSlowdown}
	w := workloadOf(s)
	w.jobs = 1

	for name, test := range map[string]struct {
		missed, repeated []int // slots
		want             string
	}{
		"unaffected":             {want: "100%|3 s|100%|0"},
		"missed before":          {missed: []int{0}, want: "80%|3 s|100%|0"},
		"affected only during":   {missed: []int{slotsBefore, firstSlotAfter - 1}, repeated: []int{slotsBefore + 1}, want: "100%|3 s|100%|1"},
		"relapse":                {missed: []int{firstSlotAfter, firstSlotAfter + 2}, want: "100%|15 s|100%|0"},
		"too few complete slots": {missed: []int{w.slots - lastSlots}, want: "100%|never|80%|0"},
	} {
		var starts []start
		for slot := range w.slots {
			run := start{At: first.Add(time.Duration(slot) * period).UnixMicro()}
			if !slices.Contains(test.missed, slot) {
				starts = append(starts, run)
			}
			if slices.Contains(test.repeated, slot) {
				starts = append(starts, run)
			}
		}

		var tables report
		round := result{subject: s, workload: w, recoveries: []recovery{countRecovery(starts, w, first)}}
		tables.addSlowdown(result{}.plus(round))

		want := "some|MariaDB|0.35|0.05|" + test.want
		if got := strings.Join(tables.slowdown[0], "|"); got != want {
			t.Errorf("%s: row = %s, want %s", name, got, want)
		}
	}
}
