package control

import "strings"

// hasSchedule reports whether a schedule's stored text and fingerprint are those of d's schedule.
//
// The text identifies a schedule, except that one instance may have a name for the host's time zone
// where another has none: "0 5 * * * Local" can be "0 5 * * * Europe/Berlin". The fingerprint then shows
// whether both zones have the same rules.
func (d *Definition) hasSchedule(text, fingerprint string) bool {
	if text == d.Schedule {
		return true
	}

	ourExpr, ourZone := cutZone(d.Schedule)
	expr, zone := cutZone(text)
	lacksName := isUnnamedZone(ourZone) || isUnnamedZone(zone)
	return lacksName && expr == ourExpr && fingerprint != "" && fingerprint == d.Fingerprint
}

// cutZone splits the text of a cron schedule before its last word.
func cutZone(text string) (expr, zone string) {
	i := strings.LastIndexByte(text, ' ') + 1
	return text[:i], text[i:]
}

// isUnnamedZone reports whether zone is what package time calls a host's zone that it has read from a file.
func isUnnamedZone(zone string) bool { return zone == "Local" || strings.HasPrefix(zone, "/") }
