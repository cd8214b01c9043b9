package status

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// page is the data for the templates. Fields that a page does not use are zero.
type page struct {
	Title, Self, JSON string
	Now               int64 // the store's time, in Unix milliseconds
	Visitor           Visitor
	Store             *storeView
	Error             string
	Said              string // confirmation of the action that was just performed
	json              any

	listView
	Job    *row
	Acts   []choice
	Leases bool
	Local  []event // this instance's involvement in the job
	Usual  time.Duration
	Slots  []slotView
	Ask    *confirmation
}

// Changes reports whether the visitor may change anything.
func (p *page) Changes() bool { return p.Visitor.can(^Look) }

// choice is a link or an option of a select element.
type choice struct {
	Do, Value, Text, Link string
	Here                  bool
}

// storeView describes the store's health.
type storeView struct {
	Product, Error string
	Since          int64 // time of the last successful refresh, if the store is failing
	Clock          string
	Skewed         bool
	Unwell         string // the health error of the instance that serves the page
	Warnings       []string
}

// newPage returns a page with the fields that all pages share.
func (h *handler) newPage(visitor Visitor, query url.Values, l refreshResult) *page {
	asJSON := maps.Clone(query)
	asJSON.Set("format", "json")
	return &page{
		Title: h.opts.Title, Self: "?" + query.Encode(), JSON: "?" + asJSON.Encode(),
		Now: l.clock(time.Now()), Visitor: visitor, Store: h.storeView(l),
	}
}

func (h *handler) storeView(l refreshResult) *storeView {
	d := l.desc
	v := &storeView{Product: d.Product, Warnings: d.Warnings}
	if l.err != nil && !errors.Is(l.err, store.ErrUnsupported) {
		v.Error = l.err.Error()
		if !l.at.IsZero() {
			v.Since = l.at.Truncate(time.Second).UnixMilli()
		}
		return v
	}
	if err := h.scheduler.Healthy(); err != nil {
		v.Unwell = err.Error()
	}
	if d.Clock == store.ClockStore && !l.at.IsZero() {
		v.Clock = "clocks in sync"
		if by := l.skew.Abs(); by > time.Second {
			v.Skewed = true
			v.Clock = fmt.Sprintf("the store's clock is %s %s this machine's", formatSpan(by.Round(time.Second)), map[bool]string{true: "ahead of", false: "behind"}[l.skew > 0])
		}
	}
	return v
}
