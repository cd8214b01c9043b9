package cron_test

import (
	"errors"
	"fmt"
	"time"

	"github.com/anarchon-go/anarchon/core/cron"
)

func Example() {
	athens, err := time.LoadLocation("Europe/Athens")
	if err != nil {
		fmt.Println(err)
		return
	}
	s, err := cron.Parse("30 2 * * MON-FRI", athens)
	if err != nil {
		fmt.Println(err)
		return
	}

	now := time.Date(2024, 5, 17, 12, 0, 0, 0, athens) // a Friday
	fmt.Println("latest:", s.Prev(now))
	fmt.Println("next:  ", s.Next(now))
	// Output:
	// latest: 2024-05-17 02:30:00 +0300 EEST
	// next:   2024-05-20 02:30:00 +0300 EEST
}

func ExampleParse_error() {
	_, err := cron.Parse("0 9-17/36 * * *", time.UTC)
	if parseErr, ok := errors.AsType[*cron.ParseError](err); ok {
		fmt.Printf("column %d: %s\n", parseErr.Column, parseErr.Hint)
	}

	_, err = cron.Parse("0 24 * * *", time.UTC)
	fmt.Println(err)

	_, err = cron.Parse("0 0 30 2 *", time.UTC)
	if errors.Is(err, cron.ErrNever) {
		fmt.Println("this schedule is never due")
	}
	// Output:
	// column 8: use 1 to 24; for an interval that cron cannot express, use core.Every
	// cron: "0 24 * * *", column 3: 24 is out of range for the hour field: use 0 to 23
	// this schedule is never due
}

// The clock skips 02:30 on 10 March. A fixed job runs at the first instant after the gap, so it
// still runs once that night.
func ExampleSchedule_Next() {
	newYork, err := time.LoadLocation("America/New_York")
	if err != nil {
		fmt.Println(err)
		return
	}

	s := cron.MustParse("30 2 * * *", newYork)
	at := time.Date(2024, 3, 9, 0, 0, 0, 0, newYork)
	for range 3 {
		at = s.Next(at)
		fmt.Println(at)
	}
	// Output:
	// 2024-03-09 02:30:00 -0500 EST
	// 2024-03-10 03:00:00 -0400 EDT
	// 2024-03-11 02:30:00 -0400 EDT
}

func ExampleSchedule_MinGap() {
	fmt.Println(cron.MustParse("*/7 * * * *", time.UTC).MinGap())
	fmt.Println(cron.MustParse("0 9 * * MON-FRI", time.UTC).MinGap())
	// Output:
	// 4m0s
	// 24h0m0s
}

func ExampleSchedule_String() {
	fmt.Println(cron.MustParse("0  0 9 ? jan,JUL fri-7", time.UTC))
	// Output:
	// 0 9 * 1,7 5-0 UTC
}
