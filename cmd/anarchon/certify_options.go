package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/jobsfile"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/emptystore"
	"github.com/anarchon-go/anarchon/storekit"
)

// findOptions finds the options that set the store's memory.
func (c *certification) findOptions(ctx context.Context, o *opened) (err error) {
	c.windows, err = thatSet(ctx, c.own, o, storekit.TypeDuration, time.ParseDuration, func(m store.Memory) time.Duration { return m.Window })
	if err != nil {
		return err
	}
	c.counts, err = thatSet(ctx, c.own, o, storekit.TypeInt, strconv.Atoi, func(m store.Memory) int { return m.Runs })
	return err
}

// thatSet returns the options of the type that have the value of a bound of the store's memory
// and, if there are several, of these the ones that change it.
func thatSet[T int | time.Duration](ctx context.Context, own *ownNamespaces, o *opened, kind storekit.OptionType, parse func(string) (T, error), bound func(store.Memory) T) ([]string, error) {
	value := bound(o.about.Memory)
	var like, sure []string
	for _, option := range o.plugin.found.Options {
		if has, err := parse(o.plugin.value(option.Name)); option.Type == kind && err == nil && has != 0 && has == value {
			like = append(like, option.Name)
		}
	}
	if len(like) < 2 {
		return like, nil
	}
	for i, option := range like {
		other, err := own.open(ctx, o.plugin.with(option, fmt.Sprint(value/2)), fmt.Sprintf("-%s%d", kind, i))
		if err != nil {
			return nil, fmt.Errorf("with another value of the option %q: %w", option, err)
		}
		if bound(other.about.Memory) != value {
			sure = append(sure, option)
		}
		if err := other.Close(); err != nil {
			return nil, err
		}
	}
	return sure, nil
}

// shorter opens the plugin with a shorter memory.
func (c *certification) shorter(ctx context.Context, p inspected) (*opened, error) {
	const instead = "; measure the real one by -full"
	if len(c.windows) == 0 {
		return nil, errors.New("no option of the plugin sets how long it remembers, so a shorter memory can't be measured" + instead)
	}
	for _, option := range c.windows {
		p = p.with(option, c.scaled.String())
	}
	brief, err := c.own.open(ctx, p, "-short")
	options := strings.Join(c.windows, ", ")
	if err != nil {
		return nil, fmt.Errorf("with a memory of %v (%s): %w%s, or another one by -scaled", c.scaled, options, err, instead)
	}
	if m := brief.about.Memory; m.Window != c.scaled {
		return nil, errors.Join(fmt.Errorf("the plugin was configured for %v (%s) and declares %v%s", c.scaled, options, m, instead), brief.Close())
	}
	return brief, nil
}

// advise says with which options all jobs could run, and what must be done before: it was
// tried, so that who follows it gets a yes.
func (c *certification) advise(ctx context.Context, p inspected) []string {
	window, runs := lacking(c.Jobs, c.judgedBy)
	var flags []string
	set := func(options []string, value string) {
		for _, o := range options {
			p = p.with(o, value)
			flags = append(flags, o+"="+value)
		}
	}
	if window > 0 {
		set(c.windows, store.FormatDuration(window))
	}
	if runs > 0 {
		set(c.counts, strconv.Itoa(runs))
	}
	if len(flags) == 0 {
		return nil
	}
	tried, err := c.own.open(ctx, p, "-advice")
	if err != nil {
		return []string{fmt.Sprintf("with %s, which they need, the store can't be used: shorten max late instead (%v)", strings.Join(flags, " and "), err)}
	}
	defer tried.Close()
	if still, more := lacking(jobsfile.Judge(c.jobs, tried.about), tried.about.Memory); still > 0 || more > 0 {
		return nil
	}
	lines := []string{fmt.Sprintf("the store's memory suffices for all jobs with %s, set on every instance", strings.Join(flags, " and "))}
	if c.inService != nil {
		there, err := p.with("create", "false").describe(ctx)
		if err != nil {
			there.Warnings = []string{emptystore.CannotStart + err.Error()}
		}
		for _, w := range thatForbid(there.Warnings) {
			lines = append(lines, "before that: "+w)
		}
	}
	return lines
}

// lacking returns the least memory that suffices for all jobs, in whole seconds and runs;
// 0 for what suffices as it is.
func lacking(jobs []jobsfile.Judgement, m store.Memory) (window time.Duration, runs int) {
	if m.Forever {
		return 0, 0
	}
	for _, j := range jobs {
		if m.Window > 0 && j.Need >= m.Window { // it must be greater than the need
			window = max(window, j.Need.Truncate(time.Second)+time.Second)
		}
		if m.Runs > 0 && time.Duration(m.Runs)*j.Gap <= j.Need {
			runs = max(runs, neededRuns(j))
		}
	}
	return window, runs
}

// neededRuns is the least count that covers what the job needs: count × gap must be
// greater.
func neededRuns(j jobsfile.Judgement) int { return int(j.Need/j.Gap) + 1 }

// thatForbid returns what forbids an instance to start, of a plugin's warnings.
func thatForbid(warnings []string) (why []string) {
	for _, w := range warnings {
		if text, ok := strings.CutPrefix(w, emptystore.CannotStart); ok {
			why = append(why, text)
		}
	}
	return why
}
