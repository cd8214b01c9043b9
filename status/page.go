package status

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// page is what the templates show. What a page has not is left zero.
type page struct {
	Title, Self, JSON string
	Now               int64 // of the store
	Visitor           Visitor
	Store             *storeView
	Error             string
	Said              string // the answer to a click
	json              any

	listView
	Job    *row
	Acts   []choice
	Leases bool
	Local  []event // what this instance has to do with the job
	Usual  time.Duration
	Slots  []slotView
	Ask    *question
}

// Changes reports whether the visitor may change anything.
func (p *page) Changes() bool { return p.Visitor.can(^Look) }

// choice is a link, or a line of a select.
type choice struct {
	Do, Value, Text, Link string
	Here                  bool
}

// storeView says how the store is.
type storeView struct {
	Product, Error string
	Since          int64 // if it does not answer: when it last did
	Clock          string
	Skewed         bool
	Unwell         string // what the instance that shows the page has to do with it
	Warnings       []string
}

// base fills in what every page shows.
func (h *handler) base(who Visitor, query url.Values, l look) *page {
	asJSON := maps.Clone(query)
	asJSON.Set("format", "json")
	return &page{
		Title: h.opts.Title, Self: "?" + query.Encode(), JSON: "?" + asJSON.Encode(),
		Now: l.clock(time.Now()), Visitor: who, Store: h.storeView(l),
	}
}

func (h *handler) storeView(l look) *storeView {
	d := l.desc
	v := &storeView{Product: d.Product, Warnings: d.Warnings}
	if l.err != nil && !errors.Is(l.err, store.ErrUnsupported) {
		v.Error = l.err.Error()
		if !l.at.IsZero() {
			v.Since = l.at.Truncate(time.Second).UnixMilli()
		}
		return v
	}
	if err := h.service.Healthy(); err != nil {
		v.Unwell = err.Error()
	}
	if d.Clock == store.ClockStore && !l.at.IsZero() {
		v.Clock = "clocks agree"
		if by := l.skew.Abs(); by > time.Second {
			v.Skewed = true
			v.Clock = fmt.Sprintf("its clock is %s %s of this machine's", span(by.Round(time.Second)), map[bool]string{true: "ahead", false: "behind"}[l.skew > 0])
		}
	}
	return v
}
