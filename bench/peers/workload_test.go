package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/cron"
)

func TestPlanSessions(t *testing.T) {
	subjects, err := selectRows(defaultSubjects, "^(River|asynq.*|anarchon)/[a-z]+/(3|30|3x50/.*|30/slowdown|idle)$", "", "")
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, session := range planSessions(subjects) {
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
anarchon/postgres/3x50/together/1s-20s+0s; River/postgres/3x50/together/1s-20s+15s; anarchon/postgres/3x50/none+30s; River/postgres/3x50/none+45s
anarchon/postgres/30/slowdown+0s
River/postgres/30/slowdown+0s
anarchon/redis/30/slowdown+0s
anarchon/mariadb/30/slowdown+0s`
	if got := strings.Join(got, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestLoadsAndProgramsShareOneSession(t *testing.T) {
	subjects, err := lightSubjects("postgres/3x5/none nats/2x5/none sqlite/1x5/none")
	if err != nil {
		t.Fatal(err)
	}
	subjects = withPrograms(subjects, []string{"/bin/old", "/bin/new"})

	var ids []string
	for _, i := range planSessions(subjects)[0] {
		ids = append(ids, subjects[i].id())
	}

	const want = `anarchon (old)/postgres/3x5/none
anarchon (new)/postgres/3x5/none
River/postgres/3x5/none
anarchon (old)/nats/2x5/none
anarchon (new)/nats/2x5/none
anarchon (old)/sqlite/1x5/none
anarchon (new)/sqlite/1x5/none
no scheduler/postgres/none
no scheduler/nats/none`
	if got := strings.Join(ids, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestSlotAgreesWithCron(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		in       instance
		distinct int // number of different slots
	}{
		{instance{Mix: mix{{Jobs: 50, Period: period}}}, 1},
		{instance{Mix: mix{{Jobs: 50, Period: period}}, Offset: 23 * time.Second}, 1},
		{instance{Mix: mix{{Jobs: 50, Period: time.Minute}}, Offset: 22 * time.Second}, 1},
		{instance{Mix: mix{{Jobs: 50, Period: time.Minute, Spread: true}}, Offset: 22 * time.Second}, 50},
		{instance{Mix: mix{{Jobs: 500, Period: time.Hour, Spread: true}}, Offset: 22 * time.Second}, 60},
		{instance{Mix: mix{{Jobs: 5, Period: time.Minute}, {Jobs: 50, Period: 10 * time.Minute, Spread: true}}, Offset: 22 * time.Second}, 10},
	} {
		slots := map[int64]bool{}
		for job := range c.in.Mix.jobs() {
			schedule, err := cron.Parse(c.in.cron(job), time.UTC)
			if err != nil {
				t.Fatal(err)
			}

			slot := c.in.slot(job, now)
			if next := schedule.Next(now); !next.Equal(slot.Add(c.in.period(job))) {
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
		{dueLight, 30, upkeep{rows: 1000, deleted: 30}, "<nil>"},
		{dueLight, 0, upkeep{rows: 1000}, "<nil>"},
	} {
		in := instance{Mix: mix{{Jobs: 10}}, HistorySize: 100}
		r := result{subject: subject{due: c.due, store: "postgres"}, template: in, counts: counts{runs: c.runs}, store: load{upkeep: c.upkeep}}
		if err := r.verifyUpkeep(); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: error = %v, want %q", c, err, c.want)
		}
	}
}

func TestLightRows(t *testing.T) {
	// twoRounds returns the sum of two rounds of three minutes.
	twoRounds := func(name, store, text string, cpuPerMinute time.Duration) result {
		round := result{
			subject:  subject{name: name, store: store, due: dueLight, light: lightLoad{text: text}},
			workload: workload{period: time.Minute, slots: 3}, rounds: 1,
			counts:      counts{runs: 150, retries: 4, busiest: 60, lost: 1, median: time.Second, p99: 2 * time.Second, longest: 3 * time.Second},
			store:       load{cpu: 3 * cpuPerMinute, calls: 900, upkeep: upkeep{rows: 5000, deleted: 140, analyses: 1}},
			readingCost: 30 * time.Millisecond,
		}
		return round.plus(round)
	}

	results := []result{
		twoRounds("anarchon", "postgres", "a", 130*time.Millisecond),
		twoRounds("anarchon", "sqlite", "a", 70*time.Millisecond),
		twoRounds("anarchon", "redis", "a", 70*time.Millisecond),
		twoRounds("River", "postgres", "a", 430*time.Millisecond),
		twoRounds("River", "postgres", "b", 230*time.Millisecond),
		twoRounds(noScheduler, "postgres", "none", 30*time.Millisecond),
	}
	var tables report
	for _, r := range results[:3] {
		tables.addLight(r, results)
	}
	tables.addUpkeep(results[0])

	var got []string
	for _, row := range append(tables.light, tables.lightDetails[0], tables.upkeep[0]) {
		got = append(got, strings.Join(row, "|"))
	}
	const want = `anarchon|PostgreSQL|a|0|2|130 ms|100 ms|0.25|1,000 ms|2,000 ms|40%|300
anarchon|SQLite|a|0|2|70 ms|70 ms|–|1,000 ms|2,000 ms|40%|300
anarchon|Redis|a|0|2|70 ms|–|–|1,000 ms|2,000 ms|40%|300
anarchon/postgres/a|300|8|3,000 ms|10 ms
anarchon/postgres/a|5,000|300|280|0|2`
	if got := strings.Join(got, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
