package recipes

import (
	"net/http"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/status"
)

// showJobs serves the status page. Operators have full access, other users have read-only access,
// and anonymous visitors have none. login is the service's own authentication.
func showJobs(mux *http.ServeMux, s *core.Scheduler, login func(*http.Request) (user string, operator bool)) {
	mux.Handle("/admin/jobs/", status.New(s, status.Options{
		Visitor: func(r *http.Request) status.Visitor {
			user, operator := login(r)
			switch {
			case operator:
				return status.Visitor{Name: user, May: status.All}
			case user != "":
				return status.Visitor{Name: user, May: status.Look}
			}
			return status.Visitor{}
		},
	}))
}
