package status

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

func (h history) lee() operator.Operator { return operator.Operator{Store: h.Store, Who: "lee"} }

func (h history) check(_ any, err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func pauseJ(h history) { h.check(h.lee().Pause(h.t.Context(), "j", 4*time.Hour)) }

func pauseAll(h history) {
	h.check(h.lee().PauseAll(h.t.Context(), 0, operator.PauseAllOptions{NoWait: true}))
}

func requestRun(h history) { h.check(h.lee().Submit(h.t.Context(), control.Request{Job: "j"})) }

func crashRun(h history) {
	h.run(run{job: "j", slot: time.Now(), on: "a"})
	h.advance(time.Minute)
}

// The two clicks reach different instances, as they can behind a load balancer.
func TestDoubleClickSucceeds(t *testing.T) {
	for name, c := range map[string]struct {
		setUp       []func(history)
		query, want string
	}{
		"pause":                   {nil, "?job=j&do=pause", "Paused."},
		"pause all":               {nil, "?do=pause", "Paused."},
		"resume":                  {[]func(history){pauseJ}, "?job=j&do=resume", "Resumed. Slots"},
		"resume all":              {[]func(history){pauseAll}, "?do=resume", "Resumed. Slots"},
		"resume during pause all": {[]func(history){pauseJ, pauseAll}, "?job=j&do=resume", "Resumed. This overrides"},
		"withdraw":                {[]func(history){requestRun}, "?job=j&do=withdraw", "The request was withdrawn."},
		"stop a request":          {[]func(history){requestRun}, stopJ, "The request was withdrawn."},
		"stop a crashed run":      {[]func(history){crashRun}, stopJ, "Stopped. The run was ended in the store"},
		"stop a run and request":  {[]func(history){crashRun, requestRun}, stopJ, "Stopped. The run was ended in the store"},
	} {
		t.Run(name, func(t *testing.T) {
			atNoon(t, func(t *testing.T) {
				h := failedJob(t)
				for _, step := range c.setUp {
					step(h)
				}

				values := form(t, pageOf(t, h.Store, asKim), c.query)
				for range 2 {
					h.advance(100 * time.Millisecond)
					wantText(t, submit(t, pageOf(t, h.Store, asKim), c.query, values), c.want)
				}
			})
		})
	}
}

// The first click has updated the namespace, but not yet the job's own pause.
func TestSecondClickFinishesResuming(t *testing.T) {
	endPause := func(n *control.Namespace) { n.EndPause(time.Now().UnixMilli(), "kim") }
	exempt := func(n *control.Namespace) { n.Pause.Exempt = map[string]int64{"j": time.Now().UnixMilli()} }
	for name, c := range map[string]struct {
		setUp      []func(history)
		query      string
		firstClick func(*control.Namespace)
	}{
		"all jobs":      {[]func(history){pauseAll, pauseAll}, "?do=resume", endPause},
		"marked job":    {[]func(history){pauseAll, pauseAll}, "?job=j&do=resume", exempt},
		"pause by name": {[]func(history){pauseJ, pauseAll}, "?job=j&do=resume", exempt},
	} {
		t.Run(name, func(t *testing.T) {
			atNoon(t, func(t *testing.T) {
				h := failedJob(t)
				for _, step := range c.setUp {
					step(h)
					h.advance(time.Second)
				}
				page := pageOf(t, h.Store, asKim)
				values := form(t, page, c.query)

				h.editNamespace(c.firstClick)
				wantText(t, submit(t, page, c.query, values), "Resumed.")
				if p := jobOf(t, h.Store).Pause; p.Stands(time.Now().UnixMilli()) {
					t.Errorf("pause = %+v, want it ended", p)
				}
			})
		})
	}
}

func TestDoubleClickOnStopOfLocalRun(t *testing.T) {
	s := coretest.NewStore(store.KindLease)
	a := newService(t, s, Options{Visitor: kim})
	if err := a.RunNow(t.Context(), "j", 0, core.By{Who: "lee"}); err != nil {
		t.Fatal(err)
	}
	await.Until(t, "the handler starts", func() bool { return a.began.Load() == 1 })

	values := form(t, a.page, stopJ)
	for range 2 {
		wantText(t, submit(t, a.page, stopJ, values), "Stopped. The handler's context is cancelled")
		await.Until(t, "the run ends", func() bool { return !jobOf(t, s).Unfinished })
	}
}
