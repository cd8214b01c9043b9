package croncmd

import (
	"fmt"
	"io"
	"sort"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/jobsfile"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/output"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

// NextCommand returns the command next.
func NextCommand() *cobra.Command {
	var (
		zone   string
		from   string
		number int
		asJSON bool
	)
	cmd := &cobra.Command{
		Use:   "next EXPRESSION",
		Short: "Show the next scheduled times of a cron expression or interval",
		Long: `Shows the slots (scheduled times) of a cron expression in a time zone, or of an interval
("every 5m"), as every instance computes them. Clock changes between the slots, such as
daylight saving time, are shown too. The expression may name its own zone, with a CRON_TZ=
prefix. "@every 1h30m", "at 2027-03-27T09:00:00Z" and "manual" are also accepted.`,
		Example: `  # The next five slots, in a time zone
  anarchon next "30 2 * * *" -tz Europe/Athens -n 5

  # The slots around a change to daylight saving time
  anarchon next "30 3 * * *" -tz Europe/Athens -from 2027-03-27

  # The slots of an interval
  anarchon next "every 90s"`,
		Args: cli.One("give one expression, in quotes"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if number < 1 || number > 10_000 {
				return cli.Usagef("-n is %d; it must be 1 to 10000", number)
			}

			loc, err := jobsfile.Zone(zone)
			if err != nil {
				return cli.Usagef("-tz: %w", err)
			}
			s, err := jobsfile.Schedule(args[0], loc)
			if err != nil {
				return cli.Usage(err)
			}

			if expr, ok := s.(*cron.Schedule); ok {
				loc = expr.Location()
				if cmd.Flags().Changed("tz") && loc.String() != zone {
					return cli.Usagef("-tz is %s, but the expression names the zone %s; remove one of them", zone, loc)
				}
				for _, warning := range expr.Warnings() {
					fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s\n", warning)
				}
			}

			at := time.Now()
			if from != "" {
				if at, err = parseFrom(from, loc); err != nil {
					return err
				}
			}

			slots := overview.After(s, at, number)
			if asJSON {
				return output.PrintJSON(cmd.OutOrStdout(), slots)
			}
			printSlots(cmd.OutOrStdout(), s, at, slots, loc)
			return nil
		},
	}

	f := cmd.Flags()
	f.StringVar(&zone, "tz", "UTC", "the time zone of the expression, e.g. Europe/Athens")
	f.StringVar(&from, "from", "", "show slots from this day on (2027-03-27), or after this time (RFC 3339); default: now")
	f.IntVarP(&number, "number", "n", 5, "how many slots, at most 10000")
	f.BoolVar(&asJSON, "json", false, "print a JSON list of the slots")
	return cmd
}

// parseFrom parses the -from flag: an RFC 3339 time, or a date, which means the start of that day
// in loc.
func parseFrom(from string, loc *time.Location) (time.Time, error) {
	if day, err := time.Parse(time.DateOnly, from); err == nil {
		return startOfDay(day, loc).Add(-time.Second), nil // include a slot at exactly midnight
	}

	at, err := time.Parse(time.RFC3339, from)
	if err != nil {
		return at, cli.Usagef("-from is %q; it must be a day such as 2027-03-27, or a time such as 2027-03-27T00:00:00Z (RFC 3339)", from)
	}
	return at, nil
}

// startOfDay returns the first instant of a day in loc. time.Date is unsuitable because it returns
// a time on the previous day if the clock skips midnight. A midnight cron schedule yields the first
// instant after the gap.
func startOfDay(day time.Time, loc *time.Location) time.Time {
	midnight := cron.MustParse("0 0 * * *", loc)
	for at := midnight.Next(day.AddDate(0, 0, -3)); ; at = midnight.Next(at) {
		if at.IsZero() || at.Format(time.DateOnly) >= day.Format(time.DateOnly) {
			return at
		}
	}
}

// changesBetween describes the clock changes of loc in (from, to]. It finds each by binary search,
// assuming that changes are at least 12 hours apart.
func changesBetween(from, to time.Time, loc *time.Location) (changes []string) {
	const stride = 12 * 60 * 60 // seconds
	const layout = "15:04:05 MST"
	zone := func(second int64) (string, int) { return time.Unix(second, 0).In(loc).Zone() }
	for t := from.Unix(); t < to.Unix(); t += stride {
		span := min(stride, to.Unix()-t)
		name, before := zone(t)
		_, after := zone(t + span)
		if before == after {
			continue
		}

		n := sort.Search(int(span), func(n int) bool {
			_, offset := zone(t + int64(n))
			return offset != before
		})
		at := time.Unix(t+int64(n), 0).In(loc)

		way, between := "forward", "don't exist"
		if after < before {
			way, between = "back", "occur twice"
		}
		changes = append(changes, fmt.Sprintf("%s: the clock goes %s: %s becomes %s, and the times in between %s",
			at.Format(time.DateOnly), way, at.In(time.FixedZone(name, before)).Format(layout), at.Format(layout), between))
	}
	return changes
}

// printSlots prints each slot with its distance from the previous slot, and any clock changes
// between the two.
func printSlots(out io.Writer, s core.Schedule, from time.Time, slots []time.Time, loc *time.Location) {
	title := s.String()
	if output.IsRecurring(title) {
		title += "; smallest gap " + store.FormatDuration(s.MinGap())
	}
	fmt.Fprintf(out, "%s; after %s\n", title, from.In(loc).Format(slotLayout))
	if usesBothDayFields(s) {
		fmt.Fprintln(out, "Both day fields are set, so a day matches if either field matches. For the first Monday of a month, write MON#1.")
	}
	if len(slots) == 0 {
		fmt.Fprintln(out, "The schedule has no later slots.")
		return
	}

	row := func(slot, utc, gap string) {
		line := fmt.Sprintf("  %-28s  %-20s  %s", slot, utc, gap)
		if loc == time.UTC { // the second column would repeat the first
			line = fmt.Sprintf("  %-28s  %s", slot, gap)
		}
		fmt.Fprintln(out, strings.TrimRight(line, " "))
	}
	row("slot", "in UTC", "since previous")

	last := from
	for i, slot := range slots {
		// Slots can be decades apart, and listing every change would bury them.
		changes := changesBetween(last, slot, loc)
		if len(changes) > 4 {
			fmt.Fprintf(out, "  (%d clock changes)\n", len(changes))
			changes = nil
		}
		for _, c := range changes {
			fmt.Fprintf(out, "  %s\n", c)
		}

		gap := ""
		if i > 0 {
			gap = store.FormatDuration(slot.Sub(slots[i-1]))
		}
		row(slot.In(loc).Format(slotLayout), slot.UTC().Format("2006-01-02 15:04:05Z"), gap)
		last = slot
	}
}

// usesBothDayFields reports whether s restricts both the day of the month and the day of the week.
// Users often assume that both must match.
func usesBothDayFields(s core.Schedule) bool {
	if _, ok := s.(*cron.Schedule); !ok {
		return false
	}

	// Count from the end, because the seconds are optional: ... day-of-month month day-of-week zone.
	fields := strings.Fields(s.String())
	n := len(fields)
	if n <= 5 {
		return false
	}
	dayOfMonth, dayOfWeek := fields[n-4], fields[n-2]
	return dayOfMonth != "*" && dayOfWeek != "*"
}

const slotLayout = "Mon 2006-01-02 15:04:05 MST"
