package browsertest

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/plugins/redis/redisstore"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

const (
	runForm   = "?job=report&do=run"
	stopForm  = "?job=report&do=stop"
	pauseForm = "?job=report&do=pause"
	closeForm = "?job=report&do=close"

	refused   = "Nothing was changed"
	requested = "The run was requested"
)

// TestTwoOperators checks that a form overrides only what it has shown. Its cases share one browser.
// They run in turn, because Back depends on the browser's cache of pages, which is small.
func TestTwoOperators(t *testing.T) {
	address, host := startChromium(t)
	stores := map[string]func(t *testing.T) storekit.Plugin{
		"sqlite": func(t *testing.T) storekit.Plugin {
			return storekit.Plugin{InProcess: sqlitestore.New, URL: "sqlite:" + filepath.Join(t.TempDir(), "jobs.db")}
		},
		"redis": func(t *testing.T) storekit.Plugin {
			tier.Nightly(t, "the cases take another minute on a second store")
			redis := containertest.Start(t, containertest.Redis())
			return storekit.Plugin{InProcess: redisstore.New, URL: "redis://" + redis.Addr(), Namespace: "shop"}
		},
	}

	failing := core.Job{Schedule: rarely, Handler: fail}
	hanging := core.Job{Schedule: rarely, Handler: hang}
	frequent := core.Job{Schedule: core.Every(2 * time.Second), Handler: hang, Timing: core.Timing{Overlap: core.OverlapAllow}}
	oftenFailing := core.Job{Schedule: core.Every(2 * time.Second), Handler: fail}
	retrying := core.Job{Schedule: core.At(time.Now().Truncate(time.Second)), Handler: fail, Timing: core.Timing{RetryFor: time.Hour, CatchUp: time.Hour}}
	for storeName, plugin := range stores {
		for _, c := range []struct {
			name string
			job  core.Job
			test func(*testing.T, *site)
		}{
			{"exemption", failing, testExemption},
			{"skip", failing, testSkipAfterPause},
			{"failed-repeat", failing, testBackAfterFailedRepeat},
			{"newer-run", hanging, testStopOfNewerRun},
			{"frequent", frequent, testFrequentJob},
			{"close-retry", retrying, testCloseOfWaitingRetry},
			{"close-frequent", oftenFailing, testCloseOfFrequentFailures},
			{"no-visitor", failing, testWithoutVisitor},
		} {
			t.Run(storeName+"/"+c.name, func(t *testing.T) {
				c.test(t, newSite(t, address, host, plugin(t), c.job))
			})
		}
	}
}

func testExemption(t *testing.T, s *site) {
	s.kim.openForm("?do=pause")
	s.kim.submit("Paused.")
	s.kim.openForm("?do=pause")
	s.lee.openForm("?job=report&do=resume", "paused by kim")
	s.lee.submit("This overrides the pause of all jobs")

	s.kim.submit(refused, "New: This ends the exemption of report")
	if exempt := s.inventory().Records.Namespace.Value.Pause.Exempt; len(exempt) != 1 {
		t.Errorf("exemptions = %v, want that of report", exempt)
	}
	s.lee.openForm("?do=pause", "This ends the exemption of report")

	s.kim.submit("Paused.")
	if exempt := s.inventory().Records.Namespace.Value.Pause.Exempt; len(exempt) != 0 {
		t.Errorf("exemptions = %v, want none after the confirmation", exempt)
	}
}

func testSkipAfterPause(t *testing.T, s *site) {
	s.kim.openForm(runForm, "Skip the next scheduled run")
	s.lee.openForm(pauseForm)
	s.lee.submit("Paused.")

	s.kim.do(script(`document.querySelector("#skip").checked = true`))
	s.kim.submit(refused, "New: The job is paused by lee: maintenance")
	s.wantRuns(0, false)

	s.kim.submit(requested)
	s.wantRuns(1, false)
	if p := s.inventory().States["report"].Pause; p.By != "lee" {
		t.Errorf("pause = %+v, want lee's", p)
	}
}

func testBackAfterFailedRepeat(_ *testing.T, s *site) {
	repeatForm := fmt.Sprint(runForm, "&rerun=", rarely.Prev(time.Now()).UnixMilli())
	s.lee.openForm(repeatForm)
	s.kim.openForm(repeatForm)
	s.kim.submit(requested)
	s.wantRuns(1, false)

	s.kim.goBack()
	s.kim.submit(requested)
	s.lee.submit(refused, "New: kim already repeated this slot, and that run did not succeed")
	s.kim.openForm(repeatForm, "kim already repeated this slot", "Run the slot once more")
	s.kim.openForm("?do=repeat", "was already repeated", "Repeat them once more")
	s.wantRuns(1, false)
}

func testStopOfNewerRun(_ *testing.T, s *site) {
	s.lee.openForm(runForm)
	s.lee.submit(requested)
	s.wantRuns(1, true)

	s.kim.openForm(stopForm, "This stops the unfinished run")
	s.kim.submit("Stopped.")
	s.wantRuns(1, false)
	s.kim.goBack()
	s.kim.submit("Stopped.")

	s.lee.openForm(runForm, "lee already started a manual run, and that run did not succeed")
	s.lee.submit(requested)
	s.wantRuns(2, true)

	s.kim.goBack()
	s.kim.submit(refused, "New: An earlier run has been stopped", "New: This stops the unfinished run")
	s.wantRuns(2, true)
	s.kim.submit("Stopped.")
	s.wantRuns(2, false)
}

func testFrequentJob(t *testing.T, s *site) {
	s.kim.openForm(stopForm, "Scheduled runs that start before you confirm are stopped too")
	s.lee.openForm(pauseForm)
	shown := s.runs.Load()
	await.Until(t, "a run that no form has shown", func() bool { return s.runs.Load() > shown })

	s.lee.submit("Paused.")
	s.kim.submit("Stopped.")
	await.Until(t, "all runs end", func() bool { return !s.inventory().States["report"].Unfinished })
}

// A page without Visitor shows no form, and performs none that was copied from another page.
func testWithoutVisitor(t *testing.T, s *site) {
	const denied = "You do not have permission"
	s.kim.openForm(pauseForm)
	copied := eval[string](s.kim, `document.querySelector("#ask").outerHTML`)

	s.public.do(chromedp.Navigate(s.public.url+"?job=report"), shows("report"))
	expect(s.public, `document.querySelectorAll('a[href*="do="]').length`, 0)
	s.public.do(chromedp.Navigate(s.public.url+pauseForm), shows(denied))

	s.public.do(script(fmt.Sprintf("document.body.innerHTML = %q", copied)))
	s.public.submit(denied)
	if p := s.inventory().States["report"].Pause; p != (store.Pause{}) {
		t.Errorf("pause = %+v, want none", p)
	}
}
