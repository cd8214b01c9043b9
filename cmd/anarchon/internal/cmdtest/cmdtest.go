// Package cmdtest holds the fixtures that the tests of several commands share. Only tests import it.
package cmdtest

import (
	"os"
	"regexp"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Due returns a claim for a slot that is due now.
func Due(job string) store.ClaimRequest {
	return store.ClaimRequest{
		Job:         job,
		Slot:        time.Now().UnixMilli(),
		ID:          store.NewClaimID(),
		Instance:    "host-b",
		Reason:      store.ReasonScheduled,
		Lease:       time.Minute,
		MaxEarly:    time.Minute,
		MaxLate:     time.Minute,
		Overlap:     store.OverlapAllow,
		MaxAttempts: 3,
		HistorySize: 100,
		Schedule:    "every 1m",
	}
}

var times = regexp.MustCompile(`\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(\.\d+)?Z?`)

// Untimed replaces each time in s with T.
func Untimed(s string) string { return times.ReplaceAllString(s, "T") }

// WriteFile writes text to the file at path and returns path.
func WriteFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
