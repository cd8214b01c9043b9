package operatorcmd

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/core/model"
	"github.com/anarchon-go/anarchon/internal/control"
)

func TestStopAndCloseActOnKnownNames(t *testing.T) {
	for _, how := range []endAction{stopping, closing} {
		synctest.Test(t, func(t *testing.T) {
			s := model.New(model.Options{})
			var err error
			if how == stopping {
				_, err = s.Claim(t.Context(), cmdtest.Due("long"))
			} else {
				_, err = handOverRun(t, s, "long")
			}
			if err != nil {
				t.Fatal(err)
			}
			o, out, errs := newTestOperator(t, s)
			args := []string{"long", "other", "x/*"}
			err = o.end(t.Context(), how, args)
			if err != nil || !strings.Contains(out.String(), how.done) || !strings.Contains(errs.String(), "has no job other") || !strings.Contains(errs.String(), "matches x/*") {
				t.Errorf("%s: %v\n%s%s", how.verb, err, out, errs)
			}
			for _, args := range [][]string{args, args[1:]} {
				if err := o.end(t.Context(), how, args); cli.ExitCode(err) != 1 {
					t.Errorf("%s %v without a run: %v, want exit code 1", how.verb, args, err)
				}
			}
		})
	}
}

func TestStopWithdrawsOnlyWaitingRequestsOfItsJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storeWithDefinitions(t, "accepted", "other", "waiting")
		o, out, errs := newTestOperator(t, s)
		for _, r := range []control.Request{{Job: "accepted", Slot: 1}, {Job: "other"}, {Job: "waiting"}} {
			if _, err := o.control().Submit(t.Context(), r); err != nil {
				t.Fatal(err)
			}
		}
		if err := o.end(t.Context(), closing, []string{"other"}); err == nil || !strings.Contains(errs.String(), "remains; to withdraw it: anarchon stop") {
			t.Errorf("close: %v, %s", err, errs)
		}
		err := o.end(t.Context(), stopping, []string{"accepted", "waiting"})
		if err == nil || !strings.Contains(err.Error(), "accepted: an instance has already accepted") || cmdtest.Untimed(out.String()) != "waiting: withdrew the manual run that kim requested at T\n" {
			t.Errorf("stop: %v, %s", err, out)
		}
		editNamespace(t, s, func(n *control.Namespace) {
			for _, r := range n.Requests {
				if (r.Outcome == control.Withdrawn) != (r.Job == "waiting") {
					t.Errorf("request = %+v", r)
				}
			}
		})
	})
}
