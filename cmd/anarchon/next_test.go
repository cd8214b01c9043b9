package main

import (
	"encoding/json"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/internal/cli"
)

func TestNext(t *testing.T) {
	// A clock change is shown between its slots.
	const spring = `30 3 * * * Europe/Athens; smallest gap 24h; after Sat 2027-03-27 02:00:00 EET
  slot                          in UTC                since previous
  Sat 2027-03-27 03:30:00 EET   2027-03-27 01:30:00Z
  2027-03-28: the clock goes forward: 03:00:00 EET becomes 04:00:00 EEST, and the times in between don't exist
  Sun 2027-03-28 04:00:00 EEST  2027-03-28 01:00:00Z  23h30m
`
	code, out, errs := runCommand(t, "next", "30 3 * * *", "-tz", "Europe/Athens", "-from", "2027-03-27T00:00:00Z", "-n2")
	if code != cli.ExitOK || out != spring {
		t.Errorf("exit code %d, %s, got\n%s\nwant\n%s", code, errs, out, spring)
	}

	// A day in -from starts at midnight in the schedule's zone.
	code, out, errs = runCommand(t, "next", "0 0 * * *", "-tz", "Europe/Athens", "-from", "2027-03-27", "-n1")
	wantExitCode(t, code, cli.ExitOK, errs)
	wantText(t, out, "Sat 2027-03-27 00:00:00 EET")

	// With -json, the output is a list of times.
	code, out, _ = runCommand(t, "next", "every 90s", "-from", "2027-03-27T00:00:01Z", "-n", "2", "-json")
	var slots []time.Time
	if err := json.Unmarshal([]byte(out), &slots); code != cli.ExitOK || err != nil {
		t.Fatalf("exit code %d, %v; want success and JSON:\n%s", code, err, out)
	}
	if len(slots) != 2 || slots[1].Sub(slots[0]) != 90*time.Second {
		t.Errorf("slots = %v, want two that are 90s apart", slots)
	}

	for _, c := range []struct{ args, want string }{
		// Midnight is skipped or occurs twice, or the whole day is skipped.
		{"30 23 * * *|-tz|America/Sao_Paulo|-from|2014-10-19", "2014-10-19 23:30:00"},
		{"30 23 * * *|-tz|America/Santiago|-from|2027-09-05", "2027-09-05 23:30:00"},
		{"0 0 * * *|-tz|America/Sao_Paulo|-from|2014-10-19", "2014-10-19 01:00:00"},
		{"0 0 * * *|-tz|America/Havana|-from|2024-11-03", "2024-11-03 00:00:00 CDT"},
		{"0 12 * * *|-tz|Pacific/Apia|-from|2011-12-30", "2011-12-31 00:00:00"},
	} {
		code, out, errs := runCommand(t, append([]string{"next", "-n1"}, strings.Split(c.args, "|")...)...)
		lines := strings.Split(out, "\n")
		lastLine := lines[max(0, len(lines)-2)] // the output ends with a line break
		if code != cli.ExitOK || !strings.Contains(lastLine, c.want) {
			t.Errorf("%s: exit code %d, want %s, got\n%s%s", c.args, code, c.want, out, errs)
		}
	}

	// A schedule that restricts both day fields gets a note.
	for expr, want := range map[string]bool{"0 0 1-7 * MON": true, "0 0 0 */2 * MON": true, "0 0 1-7 * *": false, "0 0 * * MON": false, "every 5m": false} {
		if _, out, errs := runCommand(t, "next", expr); strings.Contains(out, "if either field matches") != want {
			t.Errorf("%s: want the note about both day fields: %t\n%s%s", expr, want, out, errs)
		}
	}

	// The error for an impossible expression suggests another form.
	for expr, want := range map[string]string{
		"0 0 31 2 *":   "write: manual",
		"*/90 * * * *": "every 90m",
	} {
		if code, _, errs := runCommand(t, "next", expr); code != cli.ExitUsage || !strings.Contains(errs, want) {
			t.Errorf("%s: exit code %d, want a usage error with %q: %s", expr, code, want, errs)
		}
	}

	// The other forms of a schedule are accepted.
	for expr, want := range map[string]string{
		"CRON_TZ=Asia/Tokyo 0 0 * * *": "2027-03-27 00:00:00 JST",
		"30 3 * * * Europe/Athens":     "2027-03-27 03:30:00 EET", // the format in which next prints a schedule
		"@every 1h30m":                 "every 1h30m; smallest gap 1h30m",
		"at 2027-04-01T09:00:00Z":      "at 2027-04-01T09:00:00Z; after",
		"manual":                       "no later slots",
		"0 0 9 ? * 2":                  `"0 0 9 ? * MON" for the Quartz meaning`,
	} {
		if code, out, errs := runCommand(t, "next", expr, "-from", "2027-03-27"); code != cli.ExitOK || !strings.Contains(out+errs, want) {
			t.Errorf("%s: exit code %d, want %s, got\n%s%s", expr, code, want, out, errs)
		}
	}

	for _, bad := range [][]string{
		{"next"}, {"next", "30", "2", "*"}, {"next", "61 * * * *"}, {"next", "0 2 * * *", "-tz", "Mars"}, {"next", "0 2 * * *", "-tz", "Local"},
		{"next", "0 2 * * *", "-n0"}, {"next", "0 2 * * *", "-from", "yesterday"}, {"next", "0 2 30 2 *"},
		{"next", "TZ=Asia/Tokyo 0 2 * * *", "-tz", "UTC"},
	} {
		if code, _, errs := runCommand(t, bad...); code != cli.ExitUsage || errs == "" {
			t.Errorf("%q: exit code %d, %q; want a usage error with a message", bad, code, errs)
		}
	}
}

// The command embeds time zone data, because minimal images have none.
func TestOwnZoneData(t *testing.T) {
	imports, err := exec.Command("go", "list", "-f", "{{.Imports}}", ".").Output()
	if err != nil || !strings.Contains(string(imports), " time/tzdata") {
		t.Errorf("the imports are %s, %v; want time/tzdata among them", imports, err)
	}
}
