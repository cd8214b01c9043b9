package status

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// To add a column, add it to listRow, to page/list.html, and to the layout for narrow screens in
// page/page.css. Run this package's tests, and retake docs/pictures/status-page.png as TestServe
// describes.

// listView is the list of jobs.
type listView struct {
	Counts      []count
	Panels      bool
	Look        []*row // jobs that need attention
	Requested   []*row // jobs with an open request for a manual run
	Running     []*row
	Ended       []*row // recently finished runs, shown if the panel has room
	Soon        []*row
	MoreLook    int // how many jobs do not fit into Look
	MoreRunning int // the same for Running
	Heading     string
	Filter      filter
	Orders      []choice
	Rows        []listRow
	Nothing     string // shown in place of an empty list
	Pages       string // such as "1 to 50 of 120"; empty if there is one page
	Before      string // link to the previous page
	After       string // link to the next page
}

// count is a tile that counts the jobs in a state, and links to their list.
type count struct {
	N          int
	Text, Show string
	Kind, Link string
	Here       bool // the tile's filter is selected
}

type listRow struct {
	*row
	Strip          strip
	Took           string
	MedianDuration time.Duration // the job's median run time; set only while it is running
}

const (
	rowsPerPage  = 50
	rowsPerPanel = 5
	barsPerStrip = 24
)

func (h *handler) serveList(w http.ResponseWriter, r *http.Request, visitor Visitor, query url.Values) {
	f := filter{Show: query.Get("show"), Query: query.Get("q"), Order: query.Get("order")}
	if stateFilters[f.Show] == nil || sortOrders[f.Order] == nil {
		h.fail(w, r, visitor, http.StatusNotFound, "Unknown filter or sort order.")
		return
	}

	maxWait := loadWait
	if query.Get("format") == "json" { // a script does not ask again as the page does
		maxWait = storeTimeout
	}
	refresh, rows := h.currentRows(r, maxWait)
	p := h.newPage(visitor, query, refresh)
	p.Filter = f

	found := f.apply(rows)
	pageIndex, _ := strconv.Atoi(query.Get("page"))
	lastPage := max(0, (len(found)-1)/rowsPerPage)
	pageIndex = max(0, min(pageIndex, lastPage))
	shown := found[pageIndex*rowsPerPage : min(len(found), (pageIndex+1)*rowsPerPage)]

	pageLink := func(page int) string {
		return link("show", f.Show, "q", f.Query, "order", f.Order, "page", strconv.Itoa(page))
	}
	if lastPage > 0 {
		p.Pages = fmt.Sprintf("%d to %d of %d", pageIndex*rowsPerPage+1, pageIndex*rowsPerPage+len(shown), len(found))
		if pageIndex > 0 {
			p.Before = pageLink(pageIndex - 1)
		}
		if pageIndex < lastPage {
			p.After = pageLink(pageIndex + 1)
		}
	}

	if !p.NoData {
		p.addCounts(rows, f)
	}
	if f == (filter{}) && pageIndex == 0 {
		p.addPanels(rows)
	}

	orders := []choice{
		{Value: "", Text: "priority"},
		{Value: "name", Text: "name"},
		{Value: "next", Text: "next run"},
		{Value: "last", Text: "last run"},
	}
	for _, o := range orders {
		o.Here = o.Value == f.Order
		p.Orders = append(p.Orders, o)
	}

	p.ActionLinks = allJobsActions(rows, p.AllPaused != nil, refresh.desc.Kind == store.KindLease, visitor)
	p.ActionLinks = append(repeatActions(found, f, visitor), p.ActionLinks...)
	p.DoneMessage = doneMessages[query.Get("done")]

	p.Nothing = "No jobs match."
	if len(rows) == 0 {
		p.Nothing = "No jobs in this store and namespace yet. A job appears here once an instance has started with it."
		if errors.Is(refresh.err, store.ErrUnsupported) {
			p.Nothing = "This store can't list its jobs. Open one by its name: ?job=NAME"
		}
	}
	if p.NoData {
		p.Nothing = "The jobs are not known, because the store has not responded."
		shown = nil
		if refresh.loading {
			p.Nothing = "The jobs are being loaded."
		}
	}

	if query.Get("format") == "json" {
		p.json = jsonOfList(p, refresh, found, h.historiesOf(r, shown, refresh))
	} else {
		p.addRows(h, r, shown, refresh)
	}
	h.render(w, r, http.StatusOK, p)
}

// listHeadings maps the query parameter "show" to the heading of the list.
var listHeadings = map[string]string{
	"":        "All jobs",
	"look":    "Failing jobs",
	"running": "Running jobs",
	"paused":  "Paused jobs",
	"gone":    "Jobs that have not run for a week",
}

// addCounts adds the tiles that count and filter jobs by state.
func (p *page) addCounts(rows []*row, f filter) {
	tiles := []count{
		{Show: "look", Text: "failing", Kind: overview.StateFailed},
		{Show: "running", Text: "running", Kind: overview.StateRunning},
		{Show: "paused", Text: "paused", Kind: overview.StatePaused},
		{Show: "gone", Text: "inactive for a week", Kind: overview.StateInactive},
		{Show: "", Text: "jobs"},
	}

	for _, c := range tiles {
		show := stateFilters[c.Show]
		for _, r := range rows {
			if show(r) {
				c.N++
			}
		}
		if c.N == 0 {
			c.Kind = ""
			if c.Show == "gone" {
				continue
			}
		}

		c.Here = c.Show == f.Show
		c.Link = link("show", c.Show)
		if c.Here {
			p.Heading = listHeadings[c.Show]
		}
		p.Counts = append(p.Counts, c)
	}
}

// addPanels adds the summary panels: failing, running, recently finished and upcoming jobs.
func (p *page) addPanels(rows []*row) {
	p.Panels = true
	panelRows := func(f filter) ([]*row, int) {
		found := f.apply(rows)
		n := min(len(found), rowsPerPanel)
		return found[:n], len(found) - n
	}
	p.Look, p.MoreLook = panelRows(filter{Show: "look", Order: "last"})
	p.Running, p.MoreRunning = panelRows(filter{Show: "running"})

	for _, r := range rows {
		if r.OpenRequest() != nil {
			p.Requested = append(p.Requested, r)
		}

		// Keep the most recently ended jobs, newest first, without sorting all rows.
		if r.Last.EndedAt != 0 {
			at, _ := slices.BinarySearchFunc(p.Ended, r, func(a, b *row) int { return cmp.Compare(b.Last.EndedAt, a.Last.EndedAt) })
			p.Ended = slices.Insert(p.Ended, at, r)
			room := max(0, rowsPerPanel-2-len(p.Running))
			p.Ended = p.Ended[:min(len(p.Ended), room)]
		}
	}

	p.Soon, _ = panelRows(filter{Order: "next"})
	p.Soon = slices.DeleteFunc(p.Soon, func(r *row) bool { return len(r.Next) == 0 })
}

// strip is a bar chart of a job's recent runs. A bar's height shows the run's duration.
type strip struct {
	Text string
	Bars []bar
}

type bar struct{ Class, Title string }

// historiesOf returns the recent attempts of the jobs on one page of the list.
func (h *handler) historiesOf(r *http.Request, shown []*row, refresh refreshResult) map[string][]store.Attempt {
	var jobs []*overview.Job
	for _, r := range shown {
		hasRun := r.Granted && refresh.err == nil
		mayHaveRun := hasRun || errors.Is(refresh.err, store.ErrUnsupported)
		if refresh.desc.History && mayHaveRun {
			jobs = append(jobs, &r.Job)
		}
	}
	return h.histories.recentAttempts(r.Context(), jobs, 2*barsPerStrip)
}

func (p *page) addRows(h *handler, r *http.Request, shown []*row, refresh refreshResult) {
	d := refresh.desc
	historyOnly := errors.Is(refresh.err, store.ErrUnsupported) // the store cannot list jobs, so their state comes from the history
	attempts := h.historiesOf(r, shown, refresh)

	for _, r := range shown {
		past := attempts[r.Name()]
		if historyOnly && len(past) > 0 {
			r = r.withHistory(past, d.Kind == store.KindLease)
		}

		r = new(*r) // other requests share the row
		r.LastSuccess = r.findLastSuccess(past)
		if i := slices.IndexFunc(p.Look, func(failing *row) bool { return failing.Name() == r.Name() }); i >= 0 {
			p.Look[i] = r
		}

		item := listRow{row: r}
		if took, ok := overview.Duration(r.Last); ok && r.When == r.Last.EndedAt {
			item.Took = formatSpan(took)
		}
		if r.State == overview.StateRunning {
			item.MedianDuration = medianDuration(past)
		}

		var holes []overview.Hole
		if r.State != overview.StateInactive {
			holes = r.holes(past, 2*barsPerStrip, d.Kind == store.KindLease)
		}
		item.Strip = stripOf(overview.Slots(past, holes), &r.Job, r.SuccessfulReruns(past))
		p.Rows = append(p.Rows, item)
	}
}

// stripOf charts the most recent slots, with the oldest on the left.
func stripOf(slots []overview.Slot, j *overview.Job, repeats map[int64]int64) (s strip) {
	slots = slots[:min(len(slots), barsPerStrip)]
	var longest time.Duration
	views := make([]slotView, len(slots))
	for i, slot := range slots {
		views[i] = viewOf(slot, j, repeats)
		if views[i].RepeatedBy != 0 {
			views[i].Verdict += ", repeated successfully"
		}
		longest = max(longest, views[i].Took)
	}

	verdictCounts := map[string]int{}
	var order []string
	for _, v := range slices.Backward(views) {
		b := bar{Class: className(v.Kind), Title: store.Time(v.First).Format("2006-01-02 15:04 UTC") + ": " + displayLabel(v.Verdict)}
		switch {
		case len(v.Timeline) == 0: // the slot did not run
			b.Class += " gap"
			if v.Slots > 1 {
				b.Title += fmt.Sprintf(", %d slots", v.Slots)
			}
		case v.Took > 0:
			b.Class += fmt.Sprintf(" h%d", height(v.Took, longest))
			b.Title += ", took " + formatSpan(v.Took)
		}

		if v.Retry > 0 {
			b.Title += fmt.Sprint(", retry ", v.Retry)
		}
		s.Bars = append(s.Bars, b)

		verdictCounts[v.Verdict]++
		if verdictCounts[v.Verdict] == 1 {
			order = append(order, v.Verdict)
		}
	}

	for i, verdict := range order {
		order[i] = fmt.Sprintf("%d %s", verdictCounts[verdict], displayLabel(verdict))
	}
	s.Text = "Recent runs: " + strings.Join(order, "; ")
	return s
}

// height scales a duration to a bar height from 1 to 5.
func height(took, longest time.Duration) int {
	return max(1, int(math.Ceil(5*float64(took)/float64(longest))))
}
