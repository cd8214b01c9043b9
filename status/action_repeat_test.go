package status

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

const repeatTenants = "?do=repeat&q=tenants"

// failedTenants returns a store in which "other" and n jobs of tenants have failed at slot.
func failedTenants(t *testing.T, n int) (h history, slot time.Time) {
	h = newHistory(t)
	slot = time.Now().Truncate(time.Hour)

	jobs := []string{"other"}
	for i := range n {
		jobs = append(jobs, fmt.Sprintf("tenants/%02d", i))
	}
	for _, job := range jobs {
		h.run(run{job: job, schedule: hourly, slot: slot, on: "a", took: time.Second, outcome: store.OutcomeFailed, text: "disk full"})
	}
	h.register(slot.Add(-time.Minute), jobs...)
	h.advance(0)
	return h, slot
}

// repeatForm returns the hidden fields of the form in a page.
func repeatForm(page string) url.Values {
	values := url.Values{}
	for _, in := range regexp.MustCompile(`<input type="hidden" name="(\w+)" value="([^"]*)"`).FindAllStringSubmatch(page, -1) {
		values.Add(in[1], html.UnescapeString(in[2]))
	}
	return values
}

func TestRepeatFailedRunsOfFilteredList(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h, slot := failedTenants(t, 4)
		pause := func(job string) {
			if _, err := (operator.Operator{Store: h.Store, Who: "lee"}).Pause(t.Context(), job, 0); err != nil {
				t.Fatal(err)
			}
		}
		pause("tenants/00")

		page := pageOf(t, h.Store, asKim)
		wantText(t, html.UnescapeString(get(t, page, "?q=tenants")), repeatTenants)
		text := get(t, page, repeatTenants)
		wantText(t, pageText(text), "requested for 3 jobs", "tenants/00 is skipped, because it is paused")

		h.advance(time.Second) // a colleague acts on two of the jobs
		pause("tenants/01")
		h.run(run{job: "tenants/02", slot: time.Now(), on: "a", byHand: true})

		// The first submission requests the remaining job, and the second gets the same response.
		for range 2 {
			wantText(t, submit(t, page, repeatTenants, repeatForm(text)), "except for jobs that were paused or got another manual run")
			h.advance(time.Second)
		}
		h.editNamespace(func(n *control.Namespace) {
			if len(n.Requests) != 1 {
				t.Fatalf("requests = %+v, want one", n.Requests)
			}
			if r := n.Requests[0]; r.Job != "tenants/03" || r.Rerun != slot.UnixMilli() {
				t.Errorf("the request is for slot %d of %s, want slot %d of tenants/03", r.Rerun, r.Job, slot.UnixMilli())
			}
		})

		viewer := pageOf(t, h.Store, Options{})
		wantNoText(t, get(t, viewer, "?q=tenants"), "do=repeat")
		if r, _ := post(viewer, repeatTenants, repeatForm(text)); r.StatusCode != http.StatusForbidden {
			t.Errorf("without the permission: status = %s, want 403", r.Status)
		}
	})
}

func TestRepeatFormIgnoresClosedJobsThatItDoesNotList(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h, _ := failedTenants(t, 2)
		lees := pageOfLee(t, h)
		closeJob := func(job string) {
			query := link("job", job, "do", doClose)
			submit(t, lees, query, form(t, lees, query))
			h.advance(2 * refreshInterval)
		}
		page := pageOf(t, h.Store, asKim)

		closeJob("tenants/00")
		opened := get(t, page, repeatTenants)
		closeJob("other")

		wantNoText(t, opened+get(t, page, repeatTenants), "were closed")
		wantText(t, submit(t, page, repeatTenants, repeatForm(opened)), "The runs were requested. Those")
	})
}

func TestDoubleClickOnRepeatFormSucceeds(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h, _ := failedTenants(t, 2)
		page := pageOf(t, h.Store, asKim)
		form := repeatForm(get(t, page, repeatTenants))
		for range 2 {
			wantText(t, submit(t, page, repeatTenants, form), "The runs were requested. Those")
			h.advance(100 * time.Millisecond)
		}
	})
}

// The store has room for 80 of the requests, and no instance runs that would serve them.
func TestRepeatFormIsOfferedAgainForJobsWithoutRoom(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h, _ := failedTenants(t, 83)
		page := pageOf(t, h.Store, asKim)
		_, text := post(page, repeatTenants, repeatForm(get(t, page, repeatTenants)))
		wantText(t, pageText(text), "only in part: 80 of 83", "requested for 3 jobs")
	})
}

func TestResubmittedRepeatFormRepeatsNoSlot(t *testing.T) {
	for _, c := range []struct {
		name    string
		dropped bool // the record was full and has dropped the request
		later   time.Duration
		want    string
	}{
		{"the request is stored", false, 0, "The runs were requested. Those"},
		{"the request was dropped early", true, 0, "The runs were requested. Those"},
		{"the form is too old", false, control.RequestRetention, "the form is older than"},
	} {
		atNoon(t, func(t *testing.T) {
			h, slot := failedTenants(t, 1)
			page := pageOf(t, h.Store, asKim)
			form := repeatForm(get(t, page, repeatTenants))
			submit(t, page, repeatTenants, form)

			// An instance serves the request, and a later run becomes the job's newest.
			h.advance(time.Second)
			rerun := time.Now()
			holder := "a" + control.AskedBy + "kim" + control.RerunSuffix(slot.UnixMilli())
			h.run(run{job: "tenants/00", slot: rerun, on: holder, byHand: true, took: time.Second, outcome: store.OutcomeSuccess})
			h.advance(time.Minute)
			h.run(run{job: "tenants/00", schedule: hourly, slot: time.Now(), on: "a", took: time.Second, outcome: store.OutcomeSuccess})
			h.advance(time.Minute + c.later)

			h.editNamespace(func(n *control.Namespace) {
				r := &n.Requests[0]
				r.Slot = rerun.UnixMilli()
				r.Outcome = control.Started
				r.ClosedAt = rerun.UnixMilli()
				if c.dropped {
					n.DroppedUpTo = r.ID
					n.Requests = nil
				}
			})

			if c.later == 0 {
				wantText(t, submit(t, page, repeatTenants, form), c.want)
			} else {
				_, text := post(page, repeatTenants, form)
				wantText(t, pageText(text), c.want)
			}
			h.editNamespace(func(n *control.Namespace) {
				if r := n.OpenRequest("tenants/00", time.Now().UnixMilli()); r != nil {
					t.Errorf("%s: the slot is requested again: %+v", c.name, r)
				}
			})
		})
	}
}

// A request is withdrawn while the action waits for room for the last 3 of its 83 requests.
func TestRepeatEndsWhenItsRequestIsWithdrawn(t *testing.T) {
	atNoon(t, func(t *testing.T) {
		h, _ := failedTenants(t, 83)
		page := pageOf(t, h.Store, asKim)
		time.AfterFunc(time.Second, func() {
			h.editNamespace(func(n *control.Namespace) {
				n.Requests[0].Outcome = control.Withdrawn
				n.Requests[0].ClosedAt = time.Now().UnixMilli()
			})
		})
		_, text := post(page, repeatTenants, repeatForm(get(t, page, repeatTenants)))
		wantText(t, pageText(text), "only in part: 80 of 83", "withdrew one of the requests")
	})
}
