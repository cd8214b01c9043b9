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
	"github.com/anarchon-go/anarchon/internal/overview"
)

// listView is the list of jobs.
type listView struct {
	Counts      []count
	Panels      bool
	Look        []*row
	Running     []*row
	Ended       []*row // the newest ones, where there is room
	Soon        []*row
	MoreLook    int
	MoreRunning int
	Heading     string
	Filter      filter
	Orders      []choice
	Rows        []listRow
	Nothing     string
	Pages       string
	Before      string
	After       string
}

type count struct {
	N          int
	Text, Show string
	Kind, Link string
	Here       bool
}

type listRow struct {
	*row
	Strip strip
	Took  string
	Usual time.Duration // of its runs, if one is under way
}

const (
	rowsOfPage  = 50
	rowsOfPanel = 5
	barsOfStrip = 24
)

func (h *handler) list(w http.ResponseWriter, r *http.Request, who Visitor, query url.Values) {
	f := filter{Show: query.Get("show"), Query: query.Get("q"), Order: query.Get("order")}
	if shows[f.Show] == nil || order[f.Order] == nil {
		h.fail(w, r, who, http.StatusNotFound, "There is no such list.")
		return
	}
	l, rows := h.look(r)
	p := h.base(who, query, l)
	p.Filter = f
	found := f.of(rows)
	number, _ := strconv.Atoi(query.Get("page"))
	last := max(0, (len(found)-1)/rowsOfPage)
	number = max(0, min(number, last))
	shown := found[number*rowsOfPage : min(len(found), (number+1)*rowsOfPage)]
	at := func(page int) string {
		return link("show", f.Show, "q", f.Query, "order", f.Order, "page", strconv.Itoa(page))
	}
	if last > 0 {
		p.Pages = fmt.Sprintf("%d to %d of %d", number*rowsOfPage+1, number*rowsOfPage+len(shown), len(found))
		if number > 0 {
			p.Before = at(number - 1)
		}
		if number < last {
			p.After = at(number + 1)
		}
	}
	p.counts(rows, f)
	if f == (filter{}) && number == 0 {
		p.panels(rows)
	}
	for _, o := range []choice{{Value: "", Text: "what matters first"}, {Value: "name", Text: "name"}, {Value: "next", Text: "next slot"}, {Value: "last", Text: "last run"}} {
		o.Here = o.Value == f.Order
		p.Orders = append(p.Orders, o)
	}
	p.Acts = actsOnAll(rows, l.desc.Kind == store.KindLease, who)
	p.Nothing = "No job is like that."
	if len(rows) == 0 {
		p.Nothing = "No job is known in this store and namespace yet. It appears here once it was due."
		if errors.Is(l.err, store.ErrUnsupported) {
			p.Nothing = "This store, or this version of its plugin, can't list its jobs. Open one by its name: ?job=NAME"
		}
	}
	if query.Get("format") == "json" {
		p.json = jsonOfList(p, l, found)
	} else {
		p.strips(h, r, shown, l)
	}
	h.answer(w, r, http.StatusOK, p)
}

// counts makes the links that narrow the list.
func (p *page) counts(rows []*row, f filter) {
	for _, c := range []count{
		{Show: "look", Text: "to look at", Kind: isFailed}, {Show: "running", Text: "running", Kind: isRunning},
		{Show: "paused", Text: "paused", Kind: isPaused}, {Show: "gone", Text: "gone for a week", Kind: isGone}, {Show: "", Text: "jobs"},
	} {
		for _, r := range rows {
			if shows[c.Show](r) {
				c.N++
			}
		}
		if c.N == 0 {
			c.Kind = ""
			if c.Show == "gone" {
				continue
			}
		}
		c.Here, c.Link = c.Show == f.Show, link("show", c.Show)
		if c.Here {
			p.Heading = map[string]string{"": "All jobs", "look": "Jobs to look at", "running": "Running jobs", "paused": "Paused jobs", "gone": "Jobs that nobody has run for a week"}[c.Show]
		}
		p.Counts = append(p.Counts, c)
	}
}

// panels shows at one look what people come for.
func (p *page) panels(rows []*row) {
	p.Panels = true
	some := func(f filter) ([]*row, int) {
		found := f.of(rows)
		n := min(len(found), rowsOfPanel)
		return found[:n], len(found) - n
	}
	p.Look, p.MoreLook = some(filter{Show: "look", Order: "last"})
	p.Running, p.MoreRunning = some(filter{Show: "running"})
	for _, r := range rows {
		if r.Last.EndedAt != 0 {
			at, _ := slices.BinarySearchFunc(p.Ended, r, func(a, b *row) int { return cmp.Compare(b.Last.EndedAt, a.Last.EndedAt) })
			p.Ended = slices.Insert(p.Ended, at, r)
			p.Ended = p.Ended[:min(len(p.Ended), max(0, rowsOfPanel-2-len(p.Running)))]
		}
	}
	p.Soon, _ = some(filter{Order: "next"})
	p.Soon = slices.DeleteFunc(p.Soon, func(r *row) bool { return len(r.Next) == 0 })
}

// strip is a picture of a job's last runs: a bar for each, as high as it took long.
type strip struct {
	Text string
	Bars []bar
}

type bar struct{ Class, Title string }

func (p *page) strips(h *handler, r *http.Request, shown []*row, l look) {
	d := l.desc
	var ask []*store.JobState
	mute := errors.Is(l.err, store.ErrUnsupported) // it tells of a job by its history alone
	for _, r := range shown {
		if d.History && (r.Granted && l.err == nil || mute) {
			ask = append(ask, &r.JobState)
		}
	}
	attempts := h.pasts.strips(r.Context(), ask, 2*barsOfStrip)
	for _, r := range shown {
		if past := attempts[r.Name()]; mute && len(past) > 0 {
			r = h.withHistory(*r, past, d.Kind == store.KindLease)
		}
		one := listRow{row: r}
		if a := r.Last; a.EndedAt != 0 && a.StartedAt != 0 && r.When == a.EndedAt {
			one.Took = span(ms(a.EndedAt - a.StartedAt))
		}
		if r.State == isRunning {
			one.Usual = usual(attempts[r.Name()])
		}
		var holes []overview.Hole
		if r.State != isGone {
			holes = r.holes(attempts[r.Name()], d.Kind == store.KindLease)
		}
		one.Strip = stripOf(overview.Slots(attempts[r.Name()], holes), &r.Job)
		p.Rows = append(p.Rows, one)
	}
}

// stripOf draws the newest of the slots, the oldest left.
func stripOf(slots []overview.Slot, j *overview.Job) (s strip) {
	slots = slots[:min(len(slots), barsOfStrip)]
	var longest time.Duration
	views := make([]slotView, len(slots))
	for i, slot := range slots {
		views[i] = viewOf(slot, j)
		longest = max(longest, views[i].Took)
	}
	kinds, order := map[string]int{}, []string(nil)
	for _, v := range slices.Backward(views) {
		b := bar{Class: className(v.Kind), Title: store.Time(v.First).Format("2006-01-02 15:04 UTC") + ": " + v.Verdict}
		switch {
		case len(v.Story) == 0:
			b.Class += " gap"
			if v.Slots > 1 {
				b.Title += fmt.Sprintf(", %d slots", v.Slots)
			}
		case v.Took > 0:
			b.Class += fmt.Sprintf(" h%d", height(v.Took, longest))
			b.Title += ", took " + span(v.Took)
		}
		s.Bars = append(s.Bars, b)
		if kinds[v.Verdict]++; kinds[v.Verdict] == 1 {
			order = append(order, v.Verdict)
		}
	}
	for i, verdict := range order {
		order[i] = fmt.Sprintf("%d %s", kinds[verdict], verdict)
	}
	s.Text = "Last slots: " + strings.Join(order, "; ")
	return s
}

// height is 1 to 5 fifths of the longest.
func height(took, longest time.Duration) int {
	return max(1, int(math.Ceil(5*float64(took)/float64(longest))))
}
