package core

import (
	"log/slog"

	"github.com/anarchon-go/anarchon/core/internal/usercode"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/claimonly"
)

// ignoredSettings is a [Warning] that a claim-only store ignores settings of a job. One field of
// Options.Timing can cause it for every job, so the log shows only the first few. OnEvent receives
// each of them as a plain Warning.
type ignoredSettings struct {
	Warning
	isRetryFor bool // false for the warning of [claimonly.IgnoredWarning]
}

// findIgnoredSettings returns the warnings for a job whose timing is t before the built-in defaults apply.
func findIgnoredSettings(job string, t Timing, kind store.Kind) (found []ignoredSettings) {
	if text := t.retryForWarning(kind); text != "" {
		found = append(found, ignoredSettings{Warning: Warning{Job: job, Text: text}, isRetryFor: true})
	}
	if text := claimonly.IgnoredWarning(claimonly.Timing(t), kind); text != "" {
		found = append(found, ignoredSettings{Warning: Warning{Job: job, Text: text}})
	}
	return found
}

// cause is equal for all warnings about the same fields, whatever their values.
func (e ignoredSettings) cause() string {
	if e.isRetryFor {
		return "RetryFor"
	}
	return e.Text
}

// logIgnoredSettings logs the first maxJobsInFull warnings of each cause at warning level, and the others
// at debug level. Unlike a burst, the count never restarts, because a service may add jobs at any pace.
func (q *eventQueue) logIgnoredSettings(e ignoredSettings) {
	earlier := q.ignoredCounts[e.cause()]
	q.ignoredCounts[e.cause()]++

	level := slog.LevelWarn
	if earlier >= maxJobsInFull {
		level = slog.LevelDebug
	}

	usercode.Call(func() {
		if earlier == maxJobsInFull {
			q.log.Warn("further warnings about these ignored settings are logged at debug level", "warning", e.Text)
		}
		logEventAt(q.log, level, e.Warning)
	})
}
