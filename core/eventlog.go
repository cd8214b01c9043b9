package core

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// logEvent writes an event as a line, unless the logger does not want it.
func logEvent(log *slog.Logger, e Event) {
	ctx := context.Background()
	if level := e.level(); log.Enabled(ctx, level) {
		msg, attrs := line(e)
		log.LogAttrs(ctx, level, msg, slices.DeleteFunc(attrs, func(a slog.Attr) bool { return a.Key == "" })...)
	}
}

// What is lost or odd is a warning, what failed an error. What the rules ask for is no reason
// to wake anybody.

func (Added) level() slog.Level            { return slog.LevelDebug }
func (Standby) level() slog.Level          { return slog.LevelDebug }
func (Started) level() slog.Level          { return slog.LevelInfo }
func (Succeeded) level() slog.Level        { return slog.LevelInfo }
func (Confirmed) level() slog.Level        { return slog.LevelInfo }
func (StoreBack) level() slog.Level        { return slog.LevelInfo }
func (schedulerRuns) level() slog.Level    { return slog.LevelInfo }
func (schedulerStopped) level() slog.Level { return slog.LevelInfo }
func (Interrupted) level() slog.Level      { return slog.LevelWarn }
func (Lost) level() slog.Level             { return slog.LevelWarn }
func (Unconfirmed) level() slog.Level      { return slog.LevelWarn }
func (Missed) level() slog.Level           { return slog.LevelWarn }
func (ClockJump) level() slog.Level        { return slog.LevelWarn }
func (StoreClockBack) level() slog.Level   { return slog.LevelWarn }
func (Paused) level() slog.Level           { return slog.LevelWarn }
func (ScheduleMismatch) level() slog.Level { return slog.LevelWarn }
func (Warning) level() slog.Level          { return slog.LevelWarn }
func (Failed) level() slog.Level           { return slog.LevelError }
func (Unrecorded) level() slog.Level       { return slog.LevelError }
func (Stuck) level() slog.Level            { return slog.LevelError }
func (StoreFailed) level() slog.Level      { return slog.LevelError }
func (ScheduleBroken) level() slog.Level   { return slog.LevelError }
func (EventsDropped) level() slog.Level    { return slog.LevelError }

func (e ClockSkew) level() slog.Level {
	if e.Severe {
		return slog.LevelError
	}
	return slog.LevelWarn
}

func (e Skipped) level() slog.Level {
	switch e.Reason {
	case SkipEarly:
		if e.Err != nil { // a clock is wrong, and no slot runs here
			return slog.LevelError
		}
	case SkipOverlap, SkipPaused, SkipSuperseded, SkipStopped, SkipRemoved:
		return slog.LevelInfo
	}
	return slog.LevelWarn
}

// line says what happened, with what is known of it.
func line(e Event) (msg string, attrs []slog.Attr) {
	switch e := e.(type) {
	case Added:
		return "job added", []slog.Attr{textAttr("job", e.Job)}
	case Started:
		return "run started", runAttrs(e.Run, lateAttr(e), textAttr("by", e.Run.By))
	case Succeeded:
		return "run succeeded", runAttrs(e.Run, took(e.Took), unproven(e.Unproven))
	case Failed:
		return "run failed", runAttrs(e.Run, took(e.Took), errAttr(e.Err), unproven(e.Unproven))
	case Interrupted:
		return "run interrupted", runAttrs(e.Run, slog.Bool("handed_over", e.HandedOver), took(e.Took), errAttr(e.Err), unproven(e.Unproven))
	case Lost:
		return "run lost", runAttrs(e.Run, slog.String("during", e.During))
	case Unconfirmed:
		return "run unconfirmed: its lease is over and was not renewed", runAttrs(e.Run, slog.Bool("cancelled", e.Cancelled), errAttr(e.Err))
	case Confirmed:
		return "run confirmed again", runAttrs(e.Run)
	case Unrecorded:
		return "outcome not recorded: the store did not take it in time", runAttrs(e.Run, slog.String("outcome", e.Outcome.String()), errAttr(e.Err))
	case Stuck:
		return "handler ignores its cancelled context, and still runs", runAttrs(e.Run, errAttr(e.Cause))
	case Standby:
		return "backup: another instance has the run", slotAttrs(e.Job, e.Slot, slog.String("holder", e.Holder), slog.Duration("left", e.Left))
	case Skipped:
		return "slot skipped", slotAttrs(e.Job, e.Slot, slog.String("why", string(e.Reason)), lastAttr(e.Slot, e.Last),
			when(e.By != 0, slog.Duration("by", e.By)), textAttr("holder", e.Holder), errAttr(e.Err))
	case Missed:
		return "slots were missed: no instance was there, and they are too old to catch up", slotAttrs(e.Job, e.First, lastAttr(e.First, e.Last))
	case ClockJump:
		return "the wall clock jumped, or the machine was suspended", []slog.Attr{slog.Duration("by", e.By)}
	case ClockSkew:
		return "the store's clock differs from this instance's", []slog.Attr{slog.Duration("by", e.By)}
	case StoreClockBack:
		return "the store's clock went back", []slog.Attr{slog.Duration("by", e.By)}
	case Paused:
		return "this process did not run: the lease is under three times the pause", []slog.Attr{slog.Duration("for", e.For), slog.Duration("lease", e.Lease)}
	case StoreFailed:
		if e.Job != "" {
			return "the store refuses a call for a job", []slog.Attr{slog.String("job", e.Job), slog.String("during", e.During), errAttr(e.Err)}
		}
		return "the store fails", []slog.Attr{slog.String("during", e.During), errAttr(e.Err)}
	case StoreBack:
		return "the store answers again", []slog.Attr{slog.Duration("down", e.Down)}
	case ScheduleMismatch:
		return "another instance plans this job by another schedule", []slog.Attr{slog.String("job", e.Job), slog.String("ours", e.Ours), slog.String("theirs", e.Theirs)}
	case ScheduleBroken:
		return "the schedule panicked: this instance plans the job no more", []slog.Attr{slog.String("job", e.Job), slog.String("panic", e.Panic)}
	case schedulerRuns:
		if e.away {
			return "scheduler running", []slog.Attr{slog.Int("jobs", e.jobs), slog.String("store", "away")}
		}
		return "scheduler running", []slog.Attr{slog.Int("jobs", e.jobs), slog.String("store", e.on.Product), slog.Any("kind", e.on.Kind)}
	case schedulerStopped:
		return "scheduler stopped", []slog.Attr{slog.Int("stuck", e.stuck)}
	case Warning:
		return e.Text, []slog.Attr{textAttr("job", e.Job)}
	case EventsDropped:
		return "events were dropped: the callback is too slow", []slog.Attr{slog.Int("count", e.Count)}
	}
	return fmt.Sprintf("%T", e), nil
}

func runAttrs(r Run, more ...slog.Attr) []slog.Attr {
	return append([]slog.Attr{
		slog.String("job", r.Job), slog.String("slot", slotText(r.Slot)), slog.Int("attempt", r.Attempt),
		slog.Int64("token", int64(r.Token)), slog.String("reason", r.Reason.String()),
	}, more...)
}

func slotAttrs(job string, slot int64, more ...slog.Attr) []slog.Attr {
	return append([]slog.Attr{slog.String("job", job), slog.String("slot", slotText(slot))}, more...)
}

// when returns the attribute, or one that has nothing to say.
func when(is bool, a slog.Attr) slog.Attr {
	if !is {
		return slog.Attr{}
	}
	return a
}

func lastAttr(first, last int64) slog.Attr {
	return when(last != first, slog.String("to", slotText(last)))
}
func textAttr(key, text string) slog.Attr { return when(text != "", slog.String(key, text)) }
func unproven(is bool) slog.Attr          { return when(is, slog.Bool("unproven", true)) }

// took is for people: nobody reads the nanoseconds of a second.
func took(d time.Duration) slog.Attr {
	unit := time.Microsecond
	if d >= time.Second {
		unit = time.Millisecond
	}
	return slog.Duration("took", d.Round(unit))
}

// lateAttr says of a catch-up how late it is: of other runs the settings do.
func lateAttr(e Started) slog.Attr {
	return when(e.Run.Reason == store.ReasonCatchUp, slog.Duration("late", e.At.Sub(e.Run.ScheduledAt).Round(time.Millisecond)))
}

func errAttr(err error) slog.Attr {
	if err == nil {
		return slog.Attr{}
	}
	return slog.String("err", err.Error())
}

func slotText(slot int64) string {
	return store.Time(slot).Format("2006-01-02T15:04:05.999Z07:00")
}
