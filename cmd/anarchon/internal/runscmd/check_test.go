package runscmd

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

func TestCheck(t *testing.T) {
	h := cmdtest.NewHistory(t, store.KindLease)
	h.Run("removed", "0 1 * * * UTC", "1 01:00", time.Minute, store.OutcomeSuccess)
	h.Run("db/backup", "0 2 * * * UTC", "19 02:00", time.Minute, store.OutcomeSuccess)
	h.Run("mail", "0 3 * * * UTC", "20 03:00", time.Minute, store.OutcomeFailed)
	h.Run("db/vacuum", "0 4 * * * UTC", "20 04:00", time.Minute, store.OutcomeSuccess)
	h.Run("local", "0 5 * * * Local", "20 05:00", time.Minute, store.OutcomeSuccess)
	h.PauseJob("typo", "20 06:00", store.Forever, "")

	const failed = "mail: failed, slot 2027-03-20 03:00:00 UTC, last run on a: no space left\n"
	for _, c := range []struct {
		args      string
		code      int
		lines     int
		out, errs string
	}{
		{"", cli.ExitFailed, 2, failed, "local: unchecked: "},
		{"db/*", cli.ExitFailed, 1, "db/backup: missed, slot 2027-03-20 02:00:00 UTC, last run on a: ", ""},
		{"mail none", cli.ExitFailed, 1, failed, "none: no job matches"},
		{"db/vacuum removed", cli.ExitOK, 0, "", ""},
		{"db/vacuum none*", cli.ExitNoResult, 0, "", "none*: no job matches"},
		{"typo", cli.ExitNoResult, 0, "", "typo: no job matches"},
		{"db/vacuum local", cli.ExitNoResult, 0, "", "Name a time zone"},
		{"removed", cli.ExitNoResult, 0, "", ""},
	} {
		report, err := overview.Check(t.Context(), h, overview.CheckOptions{Jobs: strings.Fields(c.args)})
		if err != nil {
			t.Fatal(err)
		}

		var out, errs bytes.Buffer
		code := cli.ExitCode(runsOptions{loc: time.UTC}.printCheck(&out, &errs, report))
		if code != c.code {
			t.Errorf("%q: exit code %d, want %d", c.args, code, c.code)
		}
		if strings.Count(out.String(), "\n") != c.lines || !strings.Contains(out.String(), c.out) {
			t.Errorf("%q: output %q, want %d lines with %q", c.args, &out, c.lines, c.out)
		}
		if !strings.Contains(errs.String(), c.errs) {
			t.Errorf("%q: errors %q, want %q", c.args, &errs, c.errs)
		}
	}
}

func TestCheckMentionsStoreOnlyIfItWasNamed(t *testing.T) {
	report := overview.Report{Jobs: 1, Findings: []overview.Finding{{Job: "a", Cause: overview.Failed, Slot: 1, NeedsRerun: true}}}
	for sameStore, want := range map[string]string{"": "add -why to:", ", add your -store to": "add -why and the same store to:"} {
		var out strings.Builder
		_ = runsOptions{loc: time.UTC, sameStore: sameStore}.printCheck(&out, &out, report)
		if !strings.Contains(out.String(), want) {
			t.Errorf("with the clause %q, the output is %q, want %q", sameStore, &out, want)
		}
	}
}

func TestCheckJSON(t *testing.T) {
	report := overview.Report{Jobs: 3, Findings: []overview.Finding{
		{Job: "a", Cause: overview.Failed, Slot: cmdtest.At(t, "1 03:00"), Instance: "host", Detail: "x"}, {Job: "b", Detail: "y", Unchecked: true},
	}}
	var out bytes.Buffer
	code := cli.ExitCode(runsOptions{json: true}.printCheck(&out, &out, report))
	const want = `{"jobs":3,"attention":[{"job":"a","cause":"failed","slot":"2027-03-01T03:00:00Z","instance":"host","detail":"x"}],"unchecked":[{"job":"b","detail":"y"}],"unmatched":[]}` + "\n"
	if code != cli.ExitFailed || out.String() != want {
		t.Errorf("exit code %d, output %s; want %d and %s", code, &out, cli.ExitFailed, want)
	}
}

// The check runs on day 4 at 04:00. own is the job's pause by name, and all the pause of all jobs.
func TestCheckMaxPause(t *testing.T) {
	type pause struct {
		from   string
		length time.Duration // 0 means no end time
	}
	const day, week = 24 * time.Hour, 7 * 24 * time.Hour
	for name, c := range map[string]struct {
		own, all pause
		exempt   bool
		maxPause time.Duration
		want     string
	}{
		"no flag":        {own: pause{from: "2 04:00"}, all: pause{from: "2 04:00"}},
		"at the limit":   {own: pause{from: "3 04:00"}, maxPause: day},
		"with end times": {own: pause{"2 04:00", week}, all: pause{"2 04:00", week}, maxPause: day},
		"exempt":         {all: pause{from: "2 04:00"}, exempt: true, maxPause: day},
		"by name": {own: pause{from: "3 03:59"}, maxPause: day,
			want: `yearly: paused, last run on a: The pause has lasted 24h1m and has no end time (paused by kim: repair). ` +
				`End it with "anarchon resume JOB".` + "\n"},
		"all jobs":                {all: pause{from: "2 04:00"}, maxPause: day, want: `"anarchon resume -all"`},
		"all jobs, later by name": {all: pause{from: "2 04:00"}, own: pause{from: "4 03:00"}, maxPause: day, want: "lasted 48h "},
		"both too long":           {own: pause{from: "2 04:00"}, all: pause{from: "3 03:00"}, maxPause: day, want: `"anarchon resume JOB"`},
		"by name, later all jobs": {own: pause{from: "2 04:00"}, all: pause{from: "4 03:00"}, maxPause: day, want: "lasted 48h "},
	} {
		t.Run(name, func(t *testing.T) {
			until := func(p pause) int64 {
				if p.length == 0 {
					return store.Forever
				}
				return cmdtest.At(t, p.from) + p.length.Milliseconds()
			}

			h := cmdtest.NewHistory(t, store.KindLease)
			h.Run("yearly", "0 3 1 3 * UTC", "1 03:00", time.Minute, store.OutcomeSuccess)
			if c.own.from != "" {
				h.PauseJob("yearly", c.own.from, until(c.own), "repair")
			}
			h.Clock.Set(store.Time(cmdtest.At(t, "4 04:00")))

			if c.all.from != "" {
				var n control.Versioned[control.Namespace]
				n.Value.StartPause(cmdtest.At(t, c.all.from), until(c.all), "kim"+store.ForAll, "move")
				if c.exempt {
					n.Value.Pause.Exempt = map[string]int64{"yearly": cmdtest.At(t, "4 03:00")}
				}
				if _, err := h.PutControl(t.Context(), store.PutControlRequest{Records: []store.ControlRecord{n.Encode(control.NamespaceKey)}}); err != nil {
					t.Fatal(err)
				}
			}

			report, err := overview.Check(t.Context(), h, overview.CheckOptions{MaxPause: c.maxPause})
			if err != nil {
				t.Fatal(err)
			}

			var out bytes.Buffer
			code := cli.ExitCode(runsOptions{loc: time.UTC}.printCheck(&out, &out, report))
			wantCode := cli.ExitFailed
			if c.want == "" {
				wantCode = cli.ExitOK
			}
			if code != wantCode || !strings.Contains(out.String(), c.want) {
				t.Errorf("exit code %d, output %q; want %d and %q", code, &out, wantCode, c.want)
			}
		})
	}
}
