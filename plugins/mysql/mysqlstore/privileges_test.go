package mysqlstore

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
)

// asNewUser creates a user with a grant such as "SELECT ON *", and returns options for that user.
func asNewUser(t *testing.T, options map[string]any, grant string) map[string]any {
	t.Helper()
	url := options["url"].(string)
	user := "u" + options["table"].(string)

	a := newAdmin(t, url)
	a.exec("CREATE USER " + user + " IDENTIFIED BY 'pw'")
	t.Cleanup(func() { a.exec("DROP USER " + user) })
	a.exec("GRANT " + grant + " TO " + user)
	return with(options, "url", urlForUser(t, url, user, "pw"))
}

// startProblem returns the error of a start, or else the warning that fails doctor and /readyz, or "".
// Like doctor, it accepts a missing table.
func startProblem(t *testing.T, options map[string]any) string {
	t.Helper()
	var d store.Description
	b, err := start(t, options)
	if err == nil {
		d, err = b.Describe(t.Context())
	}
	endIfStalled(t, err)
	if empty, ok := errors.AsType[*inspection.EmptyError](err); ok {
		d = empty.Description
	} else if err != nil {
		return err.Error()
	}

	for _, warning := range d.Warnings {
		if strings.HasPrefix(warning, inspection.CannotStart) && strings.Contains(warning, inspection.CannotRunJobs) {
			return warning
		}
	}
	return ""
}

func TestEachMissingPrivilegeIsNamed(t *testing.T) {
	for name, test := range map[string]struct {
		tableExists, create bool
		remedy              string
	}{
		"first start":             {create: true, remedy: "GRANT"},
		"later start":             {tableExists: true, create: true, remedy: "GRANT"},
		"doctor before any start": {remedy: "anarchon store setup mysql"},
		"doctor":                  {tableExists: true, remedy: "GRANT"},
	} {
		problemWithout := func(t *testing.T, privilege string) string {
			o := freshOptions(t)
			if test.tableExists {
				mustStart(t, o)
			}

			granted := []string{"CREATE", "SELECT", "INSERT", "UPDATE", "DELETE"}
			granted = slices.DeleteFunc(granted, func(p string) bool { return p == privilege })
			return startProblem(t, asNewUser(t, with(o, "create", test.create), strings.Join(granted, ", ")+" ON *"))
		}

		t.Run(name+"/all privileges", func(t *testing.T) {
			if got := problemWithout(t, ""); got != "" {
				t.Errorf("problem = %q, want none", got)
			}
		})
		for _, privilege := range []string{"SELECT", "INSERT", "UPDATE", "DELETE"} {
			t.Run(name+"/without "+privilege, func(t *testing.T) {
				got := problemWithout(t, privilege)
				isWarned := strings.Contains(got, "lacks "+privilege+" on table")
				isRefused := strings.Contains(got, privilege+" command denied")
				if !isWarned && !isRefused {
					t.Errorf("problem = %q, want one that names %s", got, privilege)
				}
				// A service that cannot read the pause of all jobs must not start.
				if privilege == "SELECT" && test.create && !isRefused {
					t.Errorf("problem = %q, want a refused start", got)
				}
				if !strings.Contains(got, "have an administrator run:\n\t"+test.remedy) {
					t.Errorf("problem = %q, want the remedy %s", got, test.remedy)
				}
			})
		}
	}
}
