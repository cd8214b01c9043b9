package jobsfile

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

const good = `
jobs:
  - name: invoices/nightly
    schedule: 30 2 * * *
    zone: Europe/Athens
    jitter: disabled
    catch-up: 1h
  - name: tick
    schedule: every 10s
    max-late: 20s
    heartbeat: 2s
    overlap: allow
    max-attempts: 1
    history-size: 7
    stop-timeout: 3s
    no-catch-up-when-new: true
    retry-for: disabled
defaults:
  retry-for: 6h
  lease: 12s
  heartbeat: 3s
`

func TestRead(t *testing.T) {
	jobs, err := Read(strings.NewReader(good))
	if err != nil {
		t.Fatal(err)
	}
	if len(jobs) != 2 {
		t.Fatalf("Read returned %d jobs, want 2", len(jobs))
	}

	night, tick := jobs[0], jobs[1]
	if night.Name != "invoices/nightly" || night.Line != 3 {
		t.Errorf("the first job is %q on line %d, want invoices/nightly on line 3", night.Name, night.Line)
	}
	if gap := night.Schedule.MinGap(); gap != 24*time.Hour {
		t.Errorf("first job: MinGap = %v, want 24h", gap)
	}
	want := core.Timing{
		Jitter: core.Disabled, CatchUp: time.Hour, Lease: 12 * time.Second, Heartbeat: 3 * time.Second, RetryFor: 6 * time.Hour,
	}
	if night.Timing != want {
		t.Errorf("first job: Timing = %+v, want %+v", night.Timing, want)
	}

	if tick.Schedule != core.Every(10*time.Second) {
		t.Errorf("second job: Schedule = %v, want every 10s", tick.Schedule)
	}
	want = core.Timing{
		MaxLate: 20 * time.Second, Lease: 12 * time.Second, Heartbeat: 2 * time.Second,
		Overlap: core.OverlapAllow, MaxAttempts: 1, HistorySize: 7, StopTimeout: 3 * time.Second, NoCatchUpWhenNew: true, RetryFor: core.Disabled,
	}
	if tick.Timing != want {
		t.Errorf("second job: Timing = %+v, want %+v", tick.Timing, want)
	}
}

func TestReadAcceptsEveryKindOfSchedule(t *testing.T) {
	jobs, err := Read(strings.NewReader(`
jobs:
  - {name: a, schedule: "CRON_TZ=Asia/Tokyo 0 0 9 ? * 2 *"}
  - {name: b, schedule: "@every 90m", start: 2027-01-01T02:00:00+02:00, end: 2027-02-01T00:00:00Z}
  - {name: c, schedule: at 2027-03-27T09:00:00Z}
  - {name: d, schedule: manual}
`))
	if err != nil {
		t.Fatal(err)
	}

	judged := Judge(jobs, store.Description{Kind: store.KindLease, Memory: store.Memory{Forever: true}})
	for i, want := range []string{"0 9 * * 2 Asia/Tokyo", "every 1h30m", "at 2027-03-27T09:00:00Z", "manual"} {
		j := judged[i]
		warned := strings.Contains(strings.Join(j.Warnings, ""), "Quartz")
		if wantWarning := i == 0; warned != wantWarning {
			t.Errorf("job %d: Warnings = %q, want one about Quartz: %t", i, j.Warnings, wantWarning)
		}
		if j.Job.Schedule.String() != want || !j.OK() {
			t.Errorf("got %+v; want a valid job with the schedule %s", j, want)
		}
	}

	if start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC); !jobs[1].Start.Equal(start) || !jobs[1].End.Equal(start.AddDate(0, 1, 0)) {
		t.Errorf("got start %s and end %s; want January 2027", jobs[1].Start, jobs[1].End)
	}
}

func TestReadRejectsInvalidFiles(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"", "the file is empty"},
		{"jobs: []", "defines no jobs"},
		{"# mine\n- {name: a, schedule: every 5s}\n", `line 2: the file begins with a list; begin with "jobs:"`},
		{"jobs: 7", "defines no jobs"},
		{"jbos: []", `line 1: unknown key "jbos"; did you mean "jobs"?`},
		{"jobs:\n- schedule: every 5s", "invalid request: name is empty"},
		{"jobs:\n- name: a", `job "a": line 2: the job has no schedule`},
		{"jobs:\n- name: a\n  schedule: every 5", "invalid interval"},
		{"jobs:\n- name: a\n  schedule: every 10ms", "at least 1 s"},
		{"jobs:\n- name: a\n  schedule: 61 * * * *", `job "a": line 3: `},
		{"jobs:\n- name: a\n  schedule: 0 2 30 2 *", "never"},
		{"jobs:\n- name: a\n  schedule: 0 2 * * *\n  zone: Mars/Olympus", `line 4: zone "Mars/Olympus" is unknown`},
		{"jobs:\n- name: a\n  schedule: 0 2 * * *\n  zone: Local", "the same on every machine"},
		{"jobs:\n- name: a\n  schedule: every 5s\n  zone: UTC", "aligned to the Unix epoch"},
		{"jobs:\n- name: a\n  schedule: every 5s\n  lease: 0s", `line 4: lease: "0s" must be a duration`},
		{"jobs:\n- name: a\n  schedule: every 5s\n  lease: disabled", `line 4: lease: "disabled" must be a duration`},
		{"jobs:\n- name: a\n  schedule: every 5s\n  jitter: 0", "or disabled"},
		{"jobs:\n- name: a\n  schedule: every 5s\n  overlap: maybe", `line 4: overlap: `},
		{"jobs:\n- name: a\n  schedule: every 5s\n  max-attempts: -1", "a whole number of at least 1"},
		{"jobs:\n- name: a\n  schedule: every 5s\n  maxlate: 1m", `did you mean "max-late"?`},
		{"jobs:\n- name: a\n  schedule: every 5s\n- name: a\n  schedule: every 6s", `line 4: job "a" is already defined on line 2`},
		{"defaults:\n  name: x\njobs:\n- name: a\n  schedule: every 5s", `line 2: unknown key "name"`},
		{"jobs: [", "yaml"},
		{"jobs:\n- name: a\n  schedule: */5 * * * *", "begins with * must be in quotes"},
		{"jobs:\n- name: a\n  schedule: * * * * *", "begins with * must be in quotes"},
		{"jobs:\n- name: a\n  schedule: @daily", "begins with @ must be in quotes"},
		{strings.Repeat("#", maxSize+1), "larger than 16 MB"},
		{"jobs:\n- name: a\n  schedule: CRON_TZ=Asia/Tokyo 0 0 * * *\n  zone: UTC", "line 4: zone is UTC, but the schedule names the zone Asia/Tokyo"},
		{"jobs:\n- name: a\n  schedule: manual\n  zone: UTC", "the same in every zone"},
		{"jobs:\n- name: a\n  schedule: 0 0 31 2 *", "write: manual"},
		{"jobs:\n- name: a\n  schedule: manual\n  start: 2027-01-01", `line 4: start: "2027-01-01" must be an RFC 3339 time`},
		{"jobs:\n- {name: a, schedule: manual, start: 2027-01-02T00:00:00Z, end: 2027-01-01T00:00:00Z}", "must not be before start"},
		{"jobs:\n- name: a\n  schedule: '*/90 * * * *'", "write an interval as: every 90m"},
		{"jobs:\n- name: a\n  schedule:\n", "the job has no schedule"},
		{"jobs:\n- name:\n  schedule: every 5s\n", "name is empty"},
		{"jobs:\n- name: caf\xe9\n  schedule: every 5s", "line 2: the byte 0xe9"},
	} {
		_, err := Read(strings.NewReader(c.text))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.80q: got %v; want %q", c.text, err, c.want)
		}
	}

	// The error reports every invalid job, not only the first.
	_, err := Read(strings.NewReader("jobs:\n- name: a\n- name: b\n"))
	if err == nil || !strings.Contains(err.Error(), `job "a"`) || !strings.Contains(err.Error(), `job "b"`) {
		t.Errorf("got %v; want errors for both jobs", err)
	}
}

// TestReadToleratesInputVariants checks that variations introduced by keyboards and editors do not
// change a file's meaning.
func TestReadToleratesInputVariants(t *testing.T) {
	jobs, err := Read(strings.NewReader("\ufeffdefaults:\r\n  lease:\r\n  overlap: ALLOW\r\n" +
		"jobs:\r\n- name: a\r\n  schedule: Every\u00a05m\r\n  zone:\r\n  overlap:\r\n" +
		"  jitter: Disabled\r\n  heartbeat: ３s\r\n- name: b\r\n  schedule: every 1h 30m\r\n  overlap: ｓｋｉｐ\r\n"))
	if err != nil {
		t.Fatal(err)
	}

	wantTiming := core.Timing{Overlap: core.OverlapAllow, Jitter: core.Disabled, Heartbeat: 3 * time.Second}
	if a := jobs[0]; a.Schedule != core.Every(5*time.Minute) || a.Timing != wantTiming {
		t.Errorf("job a = %+v, want every 5m with the timing %+v", a, wantTiming)
	}
	if b := jobs[1]; b.Schedule != core.Every(90*time.Minute) || b.Timing.Overlap != core.OverlapSkip {
		t.Errorf("job b = %+v, want every 90m with overlap skip", b)
	}
}

// TestZoneWithoutData checks that the error blames missing time zone data, not the zone's name.
func TestZoneWithoutData(t *testing.T) {
	none := func(name string) (*time.Location, error) { return nil, errors.New("unknown time zone " + name) }
	if _, err := loadZone(none, "Europe/Berlin"); err == nil || !strings.Contains(err.Error(), "this machine has no time zone data") {
		t.Errorf("loadZone returned %v; want an error about missing time zone data", err)
	}
}

// Judge rejects the same jobs as Scheduler.Add, with the same messages.
func TestJudgeAgreesWithAdd(t *testing.T) {
	jobs, err := Read(strings.NewReader(`
jobs:
  - {name: safe, schedule: every 5m, max-late: 30s}
  - {name: often, schedule: every 1s, max-late: 31s}
  - {name: late, schedule: every 5m, max-late: 5m, heartbeat: 20s}
`))
	if err != nil {
		t.Fatal(err)
	}

	d := store.Description{Kind: store.KindClaimOnly, Memory: store.Memory{Window: 5 * time.Minute, Runs: 50}}
	got := Judge(jobs, d)
	if !got[0].OK() || got[0].Need != 52*time.Second {
		t.Errorf("the safe job = %+v, want it valid with a need of 52s (2s of jitter + 30s of max-late + 20s)", got[0])
	}

	for i, want := range map[int]string{
		1: "runs remembered × smallest gap > jitter + max late + 20 s: 50 runs × 1s = 50s, but more than 51.25s is needed",
		2: "jitter + max late + 20 s < the store's memory: 2s + 5m + 20s = 5m22s, the store remembers 5m",
	} {
		if len(got[i].Faults) != 1 || !strings.HasPrefix(got[i].Faults[0].Error(), want) {
			t.Errorf("%s: %v; want %q", got[i].Job.Name, got[i].Faults, want)
		}
	}

	for _, j := range got {
		_, _, err := core.CheckTiming(j.Job.Timing, j.Gap, d)
		for _, f := range j.Faults {
			if !errors.Is(err, f) && !strings.Contains(err.Error(), f.Error()) {
				t.Errorf("%s: core.CheckTiming returned %v, which does not include %v", j.Job.Name, err, f)
			}
		}
		if (err == nil) != j.OK() {
			t.Errorf("%s: core.CheckTiming returned %v, but Judge reports OK = %v", j.Job.Name, err, j.OK())
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add(good)
	f.Add(withAliases)
	f.Add("jobs:\n- name: a\n  schedule: every 5s\n  <<: *x")
	f.Add("a: &a [*a]\njobs: *a")
	f.Add(beforeCommand + "&>log backup")

	f.Fuzz(func(t *testing.T, text string) {
		jobs, err := Read(strings.NewReader(text))
		if err == nil && len(jobs) == 0 {
			t.Error("Read returned neither a job nor an error")
		}
		for _, j := range jobs {
			if j.Schedule == nil && err == nil {
				t.Error("Read returned a job without a schedule")
			}
		}
	})
}
