package overview

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// at parses a day and time in March 2027: "2 03:00" is March 2.
func at(t *testing.T, s string) int64 {
	t.Helper()
	when, err := time.Parse("2006-01-2 15:04", "2027-03-"+s)
	if err != nil {
		t.Fatal(err)
	}
	return when.UnixMilli()
}

func TestHoles(t *testing.T) {
	// An element of ran is an attempt: the day and time of its slot, its start and its end (or "running")
	// relative to the slot, and optionally "hand" (manual), "handed" (handed over) or "broken" (crashed).
	for name, c := range map[string]struct {
		schedule string
		ran      []string // oldest first
		pause    string   // from > until
		allow    bool     // runs may overlap
		now      string
		want     string // the holes, newest first, as "REASON FIRST to LAST: SLOTS"
	}{
		"nothing": {"0 3 * * * UTC", []string{"1 03:00 0s 1m", "2 03:00 0s 1m"}, "", false, "2 10:00", ""},
		"two nights, and nobody came back": {"0 3 * * * UTC", []string{"1 03:00 0s 1m"}, "", false, "3 10:00",
			"missed 2 03:00 to 3 03:00: 2"},
		"two nights": {"0 3 * * * UTC", []string{"1 03:00 0s 1m", "2 03:00 0s 1m", "5 03:00 0s 1m"}, "", false, "5 10:00",
			"missed 3 03:00 to 4 03:00: 2"},
		"due, and may yet run":       {"0 3 * * * UTC", []string{"1 03:00 0s 1m"}, "", false, "2 03:01", ""},
		"due a moment ago, and held": {"0 * * * * UTC", []string{"1 03:00 0s running"}, "", false, "1 04:01", "overlap 1 04:00 to 1 04:00: 1"},
		"due this instant, and held": {"0 * * * * UTC", []string{"1 03:00 0s running"}, "", false, "1 04:00", "overlap 1 04:00 to 1 04:00: 1"},
		"held until its time":        {"0 * * * * UTC", []string{"1 03:00 0s 3600s"}, "", false, "1 04:01", ""},
		"due a moment ago, paused":   {"0 3 * * * UTC", []string{"1 03:00 0s 1m"}, "1 10:00>4 04:00", false, "2 03:01", "paused 2 03:00 to 2 03:00: 1"},
		"paused until its time":      {"0 3 * * * UTC", []string{"1 03:00 0s 1m"}, "1 10:00>2 03:00", false, "2 03:01", ""},
		"paused": {"0 3 * * * UTC", []string{"1 03:00 0s 1m", "2 03:00 0s 1m"}, "2 10:00>4 04:00", false, "5 10:00",
			"missed 5 03:00 to 5 03:00: 1, paused 3 03:00 to 4 03:00: 2"},
		"longer than its interval": {"0 * * * * UTC", []string{"1 03:00 0s 70m", "1 05:00 0s 10m"}, "", false, "1 05:30",
			"overlap 1 04:00 to 1 04:00: 1"},
		"side by side": {"0 * * * * UTC", []string{"1 02:00 0s 10m", "1 03:00 0s 70m", "1 05:00 0s 10m"}, "", true, "1 05:30",
			"missed 1 04:00 to 1 04:00: 1"},
		"still running": {"0 * * * * UTC", []string{"1 03:00 0s running"}, "", false, "1 05:30",
			"overlap 1 04:00 to 1 05:00: 2"},
		"broken off, and closed by the next": {"0 * * * * UTC", []string{"1 03:00 0s 3h broken", "1 06:00 0s 1m"}, "", false, "1 06:30",
			"not known 1 04:00 to 1 05:00: 2"},
		"crashed, and closed before the next": {"0 * * * * UTC", []string{"1 03:00 0s 150m broken", "1 06:00 0s 1m"}, "", false, "1 06:30",
			"not known 1 04:00 to 1 05:00: 2"},
		"crashed, and restarted": {"0 * * * * UTC", []string{"1 03:00 0s 150m broken", "1 03:00 150m 200m"}, "", false, "1 06:30",
			"overlap 1 06:00 to 1 06:00: 1, not known 1 04:00 to 1 05:00: 2"},
		"handed over, and continued": {"0 * * * * UTC", []string{"1 03:00 0s 65m handed", "1 03:00 66m 80m"}, "", false, "1 04:30",
			"overlap 1 04:00 to 1 04:00: 1"},
		"handed over, and nobody was there": {"0 * * * * UTC", []string{"1 02:00 0s 1m", "1 03:00 0s 1m handed", "1 06:00 0s 1m"}, "", false, "1 06:30",
			"missed 1 04:00 to 1 05:00: 2"},
		"each day, since today each hour": {"0 * * * * UTC", []string{"1 22:00 0s 1m", "2 22:00 0s 1m", "2 23:00 0s 1m"}, "", false, "3 00:30",
			"missed 3 00:00 to 3 00:00: 1, not known 1 23:00 to 2 21:00: 23"},
		"at three, since today at seven": {"0 7 * * * UTC", []string{"1 03:00 0s 1m", "2 03:00 0s 1m", "3 07:00 0s 1m"}, "", false, "3 09:00",
			"not known 2 07:00 to 2 07:00: 1"},
		"by hand": {"0 3 * * * UTC", []string{"1 03:00 0s 1m", "2 03:00 0s 1m", "2 09:30 0s 1m hand", "3 03:00 0s 1m"}, "", false, "3 09:00", ""},
	} {
		t.Run(name, func(t *testing.T) {
			job := store.JobState{Granted: true}
			if from, until, ok := strings.Cut(c.pause, ">"); ok {
				job.Pause = store.Pause{From: at(t, from), Until: at(t, until)}
			}
			if c.allow {
				job.Overlap = store.OverlapAllow
			}

			var attempts []store.Attempt
			for _, line := range c.ran {
				words := strings.Fields(line)
				slot := words[0] + " " + words[1]
				start, end := words[2], words[3]

				a := store.Attempt{Slot: at(t, slot), Attempt: 1, Status: store.StatusSuccess, ByHand: slices.Contains(words, "hand")}
				began, _ := time.ParseDuration(start)
				a.StartedAt = a.Slot + began.Milliseconds()
				if took, err := time.ParseDuration(end); err == nil {
					a.EndedAt = a.Slot + took.Milliseconds()
				}
				if end == "running" {
					job.End = at(t, c.now) + 30_000
				}

				a.HandedOver = slices.Contains(words, "handed")
				if a.HandedOver || slices.Contains(words, "broken") {
					a.Status = store.StatusInterrupted
				}

				if len(attempts) > 0 && attempts[0].Slot == a.Slot {
					a.Attempt = attempts[0].Attempt + 1
				}

				attempts = slices.Insert(attempts, 0, a)
				job.Newest = a.Slot
			}

			var got []string
			const layout = "2 15:04"
			j := &Job{JobState: job, Now: at(t, c.now)}
			for _, h := range j.FindHoles(Schedule(c.schedule), attempts, 0, true) {
				got = append(got, fmt.Sprintf("%s %s to %s: %d", h.Why, store.Time(h.First).Format(layout), store.Time(h.Last).Format(layout), h.Slots))
			}
			if strings.Join(got, ", ") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// The work is bounded even for a job that was due every second and was removed years ago.
func TestHolesIsBounded(t *testing.T) {
	j := Job{JobState: store.JobState{Granted: true, Newest: 1}, Now: time.Now().UnixMilli()}
	holes := j.FindHoles(Schedule("every 1s"), nil, 0, true)
	if len(holes) != 1 {
		t.Fatalf("holes = %+v, want one", holes)
	}
	if n := holes[0].Slots; n < MaxSlots/2 || n > MaxSlots {
		t.Errorf("Slots = %d, want %d to %d", n, MaxSlots/2, MaxSlots)
	}
}

// Schedule parses what core stores, and returns nil for anything else.
func TestSchedule(t *testing.T) {
	for text, want := range map[string]string{
		"30 2 * * 1-5 Europe/Athens": "30 2 * * 1-5 Europe/Athens",
		"*/5 0 3 * * * UTC":          "*/5 0 3 * * * UTC",
		"every 1h30m":                "every 1h30m",
		"every 1.5s":                 "every 1.5s",

		"": "", "never": "", "30 2 * * * Local": "", "the full moon": "", "every full moon": "",
		"every 1ms": "", "every -1s": "", "every 1.0001s": "", " ": "", "* * * * * ": "",
	} {
		got := ""
		if s := Schedule(text); s != nil {
			got = s.String()
		}
		if got != want {
			t.Errorf("%q is read as %q, want %q", text, got, want)
		}
	}
}
