package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/cron"
)

func TestPlanSessions(t *testing.T) {
	wanted := func(s subject) bool {
		return s.name == "River" || strings.HasPrefix(s.name, "asynq") || s.name == "anarchon"
	}

	var got []string
	for _, session := range planSessions(wanted) {
		var turns []string
		for turn, i := range session {
			turns = append(turns, fmt.Sprint(subjects[i].id(), "+", turnOffset(workloadOf(subjects[i]).period, turn, len(session))))
		}
		got = append(got, strings.Join(turns, "; "))
	}

	// Each line is a session, and lists its subjects with the offsets of their turns.
	const want = `anarchon/redis/3+0s
asynq, one scheduler/redis/3+0s
asynq, three schedulers/redis/3+0s
anarchon/postgres/3+0s; River/postgres/3+2s
River/postgres/30+0s
anarchon/postgres/3/minutely+0s; River/postgres/3/minutely+7s; ` +
		`anarchon/postgres/3/minutely, long+15s; River/postgres/3/minutely, long+22s; ` +
		`anarchon/postgres/3/spread+30s; River/postgres/3/spread+37s; anarchon/postgres/3/none due+45s; River/postgres/3/none due+52s
anarchon/postgres/30/slowdown+0s
River/postgres/30/slowdown+0s
anarchon/redis/30/slowdown+0s
anarchon/mariadb/30/slowdown+0s`
	if got := strings.Join(got, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestLongHandlersTakeFromOneToTwentySeconds(t *testing.T) {
	s := subject{work: longestWork, due: dueMinutelyLong}
	if got := s.workOf(0, 50); got != time.Second {
		t.Errorf("the first job takes %v, want 1s", got)
	}
	if got := s.workOf(49, 50); got != 20*time.Second {
		t.Errorf("the last job takes %v, want 20s", got)
	}
}

func TestSlotAgreesWithCron(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		in       instance
		distinct int // number of different slots
	}{
		{instance{Jobs: 50, Period: period}, 1},
		{instance{Jobs: 50, Period: period, Offset: 3 * time.Second}, 1},
		{instance{Jobs: 50, Period: time.Minute, Offset: 22 * time.Second}, 1},
		{instance{Jobs: 50, Period: time.Minute, Spread: true}, 50},
	} {
		slots := map[int64]bool{}
		for job := range c.in.Jobs {
			schedule, err := cron.Parse(c.in.cron(job), time.UTC)
			if err != nil {
				t.Fatal(err)
			}

			slot := c.in.slot(job, now)
			if next := schedule.Next(now); !next.Equal(slot.Add(c.in.Period)) {
				t.Errorf("%q at %v: the latest slot is %v, but the next is %v", c.in.cron(job), now, slot, next)
			}
			slots[slot.Unix()] = true
		}

		if len(slots) != c.distinct {
			t.Errorf("%+v has %d different slots; want %d", c.in, len(slots), c.distinct)
		}
	}
}

// A measurement is valid only if the history is full (1,000 rows for these ten jobs), and about as
// many runs were deleted as were added.
func TestVerifyUpkeep(t *testing.T) {
	for _, c := range []struct {
		due    pattern
		runs   int
		upkeep upkeep
		want   string // part of the error
	}{
		{dueTogether, 300, upkeep{rows: 1050, deleted: 280, vacuums: 2}, "<nil>"},
		{dueTogether, 300, upkeep{rows: 300, deleted: 300, vacuums: 2}, "the history has 300 runs"},
		{dueTogether, 300, upkeep{rows: 2000, deleted: 300, vacuums: 2}, "the history has 2000 runs"},
		{dueTogether, 300, upkeep{rows: 1000, vacuums: 2}, "but 0 were deleted"},
		{dueTogether, 300, upkeep{rows: 1000, deleted: 600, vacuums: 2}, "but 600 were deleted"},
		{dueTogether, 300, upkeep{rows: 1000, deleted: 300}, "did not vacuum"},
		{dueSpread, 30, upkeep{rows: 1000, deleted: 30}, "<nil>"},
		{dueNever, 0, upkeep{rows: 1000}, "<nil>"},
	} {
		r := result{subject: subject{due: c.due, fill: fillRiver}, workload: workload{jobs: 10}, counts: counts{runs: c.runs}, store: load{upkeep: c.upkeep}}
		if err := r.verifyUpkeep(); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: error = %v, want %q", c, err, c.want)
		}
	}
}

func TestLightRows(t *testing.T) {
	round := result{
		subject: subject{name: "one", store: "postgres", instances: 3, due: dueSpread, fill: fillRiver}, rounds: 1,
		workload: workload{jobs: 50, period: time.Minute, slots: 3}, counts: counts{runs: 149, lost: 1},
		store: load{cpu: 900 * time.Millisecond, upkeep: upkeep{rows: 5000, deleted: 140, analyses: 1}}, readingCost: 30 * time.Millisecond,
	}

	var tables report
	tables.addRuns(round.plus(round))
	got := fmt.Sprint(tables.runs, tables.light, tables.upkeep)
	if want := "[] [[one 50, spread 0 2 300 ms 10 ms]] [[one/postgres/3/spread 5,000 298 280 0 2]]"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
