// Command firings prints the firing times of several thousand schedules. It must compile
// with the packages of the previous release; see TestSchedules.
package main

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/cron"
)

// elements are what the lists of each field are made of, the seconds first.
var elements = [6][]string{
	{"0", "30", "*/15", "5-50/20", "58-2"},
	{"*", "0", "07", "*/7", "*/60", "10-40", "10-40/15", "50-10"},
	{"*", "2", "*/6", "9-17", "9-17/4", "22-2"},
	{"*", "?", "1", "31", "*/2", "*/31", "1-7", "25-5/3", "L", "L-3", "15W", "lw"},
	{"*", "*/3", "2", "feb", "JUN-AUG", "NOV-FEB/2"},
	{"*", "?", "0", "7", "mon", "*/2", "*/7", "MON-FRI/2", "FRI-1", "5L", "sunl", "FRI#3"},
}

func main() {
	rng := rand.New(rand.NewPCG(1, 1))
	pick := func(from []string) string { return from[rng.IntN(len(from))] }
	from := time.Date(2024, 1, 30, 12, 0, 0, 0, time.UTC)

	out := bufio.NewWriter(os.Stdout)
	defer out.Flush()

	zones := []*time.Location{time.UTC}
	for _, name := range []string{"America/New_York", "Australia/Lord_Howe"} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		zones = append(zones, zone)
	}

	for range 20_000 {
		var fields []string
		firstField := rng.IntN(2) // with or without the seconds
		for _, choices := range elements[firstField:] {
			list := pick(choices)
			for rng.IntN(5) == 0 {
				list += "," + pick(choices)
			}
			fields = append(fields, list)
		}
		expr := strings.Join(fields, " ")
		zone := zones[rng.IntN(len(zones))]

		fmt.Fprintf(out, "%s %s:", expr, zone)
		s, err := cron.Parse(expr, zone)
		if err != nil {
			fmt.Fprintln(out, " refused")
			continue
		}

		for at, n := s.Next(from), 0; n < 20 && !at.IsZero(); at, n = s.Next(at), n+1 {
			fmt.Fprint(out, " ", at.Unix())
		}
		fmt.Fprintln(out)
	}
}
