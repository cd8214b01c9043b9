package crontab

import (
	"errors"
	"strings"
)

// The errors of package core give advice to Go programmers. These replacers translate the advice for
// the author of a crontab.
var (
	crontabAdvice = strings.NewReplacer(
		"use core.Every", "use @every, as in: @every 90m",
		"for a job that runs only when triggered, use core.Manual", "to disable the line, comment it out",
		"leave the year out:", "put the seconds first to make seven fields, or leave the year out:",
		"give it as the location argument", "set CRON_TZ above the line",
	)
	settingsAdvice = strings.NewReplacer(
		"max late", "max-late",
		"max attempts", "max-attempts",
		"history size", "history-size",
		"stop timeout", "stop-timeout",
		"use core.Disabled to turn catch-up off", "shorten catch-up, or set it to disabled",
		"a handler may need to return", "the command may need to exit after SIGTERM",
	)
)

// SettingsProblems returns the problems in an error of core.Scheduler.Add, one for each broken
// rule, with the keys of a settings comment instead of the names in package core.
func SettingsProblems(err error) []string {
	if problems := errors.Unwrap(err); problems != nil {
		err = problems // without the heading, which names the job
	}
	return strings.Split(settingsAdvice.Replace(err.Error()), "\n")
}
