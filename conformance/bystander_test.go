package conformance

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/report"
	"github.com/anarchon-go/anarchon/conformance/internal/subject"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

// A job in another namespace reads the same, and still runs, after the whole suite has used its
// store. The settings allow every kind of tampering, but give the suite no store of its own.
func TestSuiteLeavesBystander(t *testing.T) {
	kitTest(t)
	tier.Nightly(t, "it repeats the suite for each template")
	skipUnderShort(t)

	const tampering = "{tamper: [./plugin, tamper], damage: true, clear: true}"
	for _, tc := range []struct {
		template, image, variant string
		config                   map[string]string
	}{
		{template: "mybackend", variant: tampering},
		{template: "mongodb", image: "mongodb-8.3", variant: tampering},
		// The claim-only template has no tamper program. Its usual window of 90 s would let the
		// bystander's claim expire during the suite.
		{template: "claimonly", image: "redis-8.8", variant: "{}", config: map[string]string{"window": "1h"}},
	} {
		t.Run(tc.template, func(t *testing.T) {
			if tc.image != "" {
				containers.NeedImage(t, tc.image)
			}
			if tc.template == "mongodb" {
				containers.NeedImage(t, containers.StallImage)
			}

			owner, err := subject.Load(t.Context(), subject.Options{Path: "../examples/" + tc.template, Config: tc.config})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = owner.Close() })
			verify := startBystander(t, owner)

			// Point the suite at the bystander's store, as a user would with -config.
			dir := t.TempDir()
			launch := owner.Launch("", nil)
			o := Options{Plugin: filepath.Join(dir, "plugin"), Config: map[string]string{}, Report: t.TempDir()}
			for option, value := range launch.Config {
				if option != "namespace" {
					o.Config[option] = fmt.Sprint(value)
				}
			}
			if err := os.Link(launch.Path, o.Plugin); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, subject.SettingsFile), []byte("variants: {default: "+tc.variant+"}"), 0o644); err != nil {
				t.Fatal(err)
			}

			t.Run("suite", func(t *testing.T) { Run(t, o) })
			verify()
			if tc.variant == tampering {
				wantTamperingSkipped(t, o.Report)
			}
		})
	}
}

// wantTamperingSkipped checks that the report in dir lists the checks that tamper as not covered.
func wantTamperingSkipped(t *testing.T, dir string) {
	t.Helper()
	c, err := report.ReadCertificate(filepath.Join(dir, report.JSONFile))
	if err != nil {
		t.Fatal(err)
	}

	for _, id := range []string{"format/newer", "format/unknown-kept", "format/damaged"} {
		isSkipped := func(k report.Checked) bool { return k.ID == id && k.Outcome == kit.Skip.String() }
		if !slices.ContainsFunc(c.Checks, isSkipped) {
			t.Errorf("the report does not list %s as skipped; want it not covered on a shared store", id)
		}
	}
}

// startBystander completes a run in the default namespace. The returned function checks that the
// run is unchanged, and that the job's next slot can run.
func startBystander(t *testing.T, p *subject.Plugin) (verify func()) {
	ctx := t.Context()
	first := time.Now().Add(-time.Second).Truncate(time.Second)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("the bystander: %v", err)
		}
	}

	// run claims a slot in a new process, finishes the run if it is granted, and reads the history.
	run := func(slot time.Time, wantGrant bool) []store.Attempt {
		t.Helper()
		s, err := p.Open(ctx, "default")
		must(err)
		defer s.Close(ctx)

		req := store.ClaimRequest{
			Job: "report", Slot: slot.UnixMilli(), ID: store.NewClaimID(), Instance: "bystander", Reason: store.ReasonScheduled,
			Lease: kit.Long, MaxEarly: time.Hour, MaxLate: time.Hour, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 10,
		}
		answer, err := s.Claim(ctx, req)
		must(err)
		if (answer.Verdict == store.VerdictWon) != wantGrant {
			t.Fatalf("the bystander's claim of %v has the verdict %v; want a grant: %t", slot, answer.Verdict, wantGrant)
		}

		if wantGrant {
			_, err := s.Finish(ctx, store.FinishRequest{Job: req.Job, Slot: req.Slot, ID: req.ID, Token: answer.Token, Outcome: store.OutcomeSuccess})
			must(err)
		}

		d, err := s.Describe(ctx)
		must(err)
		if !d.History {
			return nil
		}
		history, err := s.History(ctx, store.HistoryRequest{Job: req.Job, Limit: 10})
		must(err)
		return history.Attempts
	}

	const granted, refused = true, false
	before := run(first, granted)
	return func() {
		if after := run(first, refused); !reflect.DeepEqual(after, before) {
			t.Errorf("the bystander's history is %+v; want %+v", after, before)
		}
		run(first.Add(time.Second), granted)
	}
}
