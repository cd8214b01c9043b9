package checkcmd

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/jobsfile"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/storeflags"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

var (
	claimOnlyStore = store.Description{Kind: store.KindClaimOnly, Memory: store.Memory{Forever: true}}
	leaseStore     = store.Description{Kind: store.KindLease, Memory: store.Memory{Forever: true}}
)

// certificationOf returns a certification before its measurement. An empty jobsFile means no jobs.
func certificationOf(t *testing.T, s store.Store, d store.Description, jobsFile string) *certification {
	t.Helper()
	c := &certification{temp: &tempNamespaces{}}
	if jobsFile != "" {
		var err error
		if c.jobs, err = jobsfile.Read(strings.NewReader(jobsFile)); err != nil {
			t.Fatal(err)
		}
	}

	r, err := diagnose(t.Context(), s, d, c.jobs)
	if err != nil {
		t.Fatal(err)
	}
	if err := r.verdict(); err != nil {
		t.Fatalf("doctor fails: %v", err)
	}
	c.recordDiagnosis(r)
	return c
}

func dailyJob(settings string) string {
	return "jobs:\n- {name: a, schedule: every 24h, " + settings + "}\n"
}

func TestCertifyRefusesIgnoredSettings(t *testing.T) {
	for _, test := range []struct {
		jobsFile string
		refused  string // the setting that the fault names; empty if the job is safe
		warnings int
	}{
		{dailyJob("catch-up: 1h"), "catch-up", 0},
		{dailyJob("retry-for: 6h"), "retry-for", 0},
		{dailyJob("max-attempts: 2"), "max-attempts", 0},
		{dailyJob("overlap: skip"), "overlap=skip", 0},
		{dailyJob("overlap: skip, lease: 30s"), "overlap=skip", 1},
		{"defaults: {catch-up: 1h}\n" + dailyJob(""), "catch-up", 0},

		{dailyJob(""), "", 0},
		{dailyJob("command: backup, retries: 2"), "", 0},
		{dailyJob("catch-up: disabled, retry-for: disabled, max-attempts: 1, overlap: allow"), "", 0},
		{"defaults: {catch-up: 1h}\n" + dailyJob("catch-up: disabled"), "", 0},
		{"defaults: {lease: 30s, heartbeat: 5s}\n" + dailyJob(""), "", 1},
	} {
		c := certificationOf(t, nil, claimOnlyStore, test.jobsFile)
		wantRefusal := test.refused != ""
		if err := c.verdict(); (err != nil) != wantRefusal {
			t.Errorf("%q: verdict = %v, want a refusal: %t", test.jobsFile, err, wantRefusal)
		}
		if got := describeRefusals(c.diagnosis); wantRefusal && !strings.Contains(fmt.Sprint(got), "ignores "+test.refused) {
			t.Errorf("%q: refusals = %q, want one of %s", test.jobsFile, got, test.refused)
		}
		if got := c.countedWarnings(); len(got) != test.warnings {
			t.Errorf("%q: warnings = %q, want %d", test.jobsFile, got, test.warnings)
		}

		if err := certificationOf(t, model.New(model.Options{}), leaseStore, test.jobsFile).verdict(); err != nil {
			t.Errorf("%q on a lease store: %v", test.jobsFile, err)
		}
	}
}

func TestCertifyRefusesRetryForWithoutJobListing(t *testing.T) {
	withoutOptionalCalls := struct{ store.Store }{model.New(model.Options{})}
	for settings, wantRefusal := range map[string]bool{"retry-for: 6h": true, "catch-up: 1h": false} {
		err := certificationOf(t, withoutOptionalCalls, leaseStore, dailyJob(settings)).verdict()
		if (err != nil) != wantRefusal {
			t.Errorf("%s: verdict = %v, want a refusal: %t", settings, err, wantRefusal)
		}
	}
}

func TestRefusalShortensTheMeasurement(t *testing.T) {
	for _, test := range []struct {
		settings   string
		full, want bool
	}{
		{settings: "overlap: skip", want: true},
		{settings: "overlap: skip", full: true},
		{settings: "overlap: allow"},
	} {
		c := certificationOf(t, nil, claimOnlyStore, dailyJob(test.settings))
		c.full = test.full
		if got := c.probe(&storeflags.Store{}).Brief; got != test.want {
			t.Errorf("%+v: Brief = %t", test, got)
		}
	}
}

func TestReportSaysOnceWhatAClaimOnlyStoreDoesNotDo(t *testing.T) {
	jobsFile := dailyJob("") + "- {name: b, schedule: every 1h}\n"
	for want, d := range []store.Description{leaseStore, claimOnlyStore} {
		var out strings.Builder
		certificationOf(t, model.New(model.Options{}), d, jobsFile).Print(&out)
		if got := strings.Count(out.String(), claimOnlyNote); got != want {
			t.Errorf("a %v store has the note %d times, want %d:\n%s", d.Kind, got, want, &out)
		}
	}
}

func TestJSONListsTheWarningsThatTheVerdictCounts(t *testing.T) {
	shortWindow := store.Description{Kind: store.KindClaimOnly, Memory: store.Memory{Window: 4 * time.Second}}
	withoutJobs := certificationOf(t, nil, shortWindow, "")
	withoutJobs.earlierWarnings = []string{"-jobs is empty"}

	unsafeServer := claimOnlyStore
	unsafeServer.Clock = store.ClockNone
	unsafeServer.Warnings = []string{"a crash loses claims"}
	withJobs := certificationOf(t, nil, unsafeServer, dailyJob("lease: 30s"))

	doctor := diagnosisOf(unsafeServer)
	doctor.earlierWarnings = []string{"-jobs is empty"}

	for name, report := range map[string]checkReport{"certify": withoutJobs, "certify -jobs": withJobs, "doctor": doctor} {
		if line := report.verdictLine(); !strings.Contains(line, " 2 warnings") {
			t.Errorf("%s: the verdict is %q, want 2 warnings", name, line)
		}

		data, err := json.Marshal(report)
		if err != nil {
			t.Fatal(err)
		}
		var got struct{ Warnings []string }
		if err := json.Unmarshal(data, &got); err != nil {
			t.Fatal(err)
		}
		if len(got.Warnings) != 2 {
			t.Errorf("%s: warnings = %q, want 2", name, got.Warnings)
		}
	}
}

func TestReportTellsAnUnusedNamespaceFromAnUnreadOne(t *testing.T) {
	for err, want := range map[error]struct{ line, verdict string }{
		nil:                                      {"No service has used the namespace", "; unused namespace"},
		&missingOptionsError{[]string{"create"}}: {"Not checked: ", "; no namespace read"},
	} {
		c := certificationOf(t, nil, claimOnlyStore, "")
		c.service.err = err
		if got := c.describeChecked(); !strings.HasPrefix(got, want.line) {
			t.Errorf("got %q, want it to start with %q", got, want.line)
		}
		if got := c.verdictLine(); !strings.Contains(got, want.verdict) {
			t.Errorf("the verdict is %q, want %q in it", got, want.verdict)
		}
	}
}
