package jobsfile

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
)

const withAliases = `
defaults: &short {lease: 10s, max-attempts: 1}
jobs:
  - &first
    name: a
    schedule: &nightly 30 2 * * *
    zone: &EST America/New_York
    lease: 20s
    jitter: &delay 3s
  - {name: b, schedule: *nightly, zone: *EST, heartbeat: *delay}
  - &third {name: c, <<: [*short, *first], jitter: 4s}
  - {<<: *third, name: d}
`

func TestReadResolvesAliases(t *testing.T) {
	jobs, err := Read(strings.NewReader(withAliases))
	if err != nil {
		t.Fatal(err)
	}

	want := []core.Timing{
		{MaxAttempts: 1, Lease: 20 * time.Second, Jitter: 3 * time.Second},
		{MaxAttempts: 1, Lease: 10 * time.Second, Heartbeat: 3 * time.Second},
		{MaxAttempts: 1, Lease: 10 * time.Second, Jitter: 4 * time.Second},
		{MaxAttempts: 1, Lease: 10 * time.Second, Jitter: 4 * time.Second},
	}
	if len(jobs) != len(want) {
		t.Fatalf("got %d jobs, want %d", len(jobs), len(want))
	}

	wantNames := []string{"a", "b", "c", "d"}
	for i, j := range jobs {
		if j.Name != wantNames[i] {
			t.Errorf("job %d: Name = %q, want %q", i, j.Name, wantNames[i])
		}
		if j.Schedule.String() != "30 2 * * * America/New_York" {
			t.Errorf("job %d: Schedule = %v, want 02:30 in New York", i, j.Schedule)
		}
		if j.Timing != want[i] {
			t.Errorf("job %d: Timing = %+v, want %+v", i, j.Timing, want[i])
		}
	}
}

func TestReadRejectsInvalidAliases(t *testing.T) {
	// Each level refers to the previous one twice, so the expanded size doubles 70 times.
	nested := "a0: &a0 []\n"
	for i := range 70 {
		nested += fmt.Sprintf("a%d: &a%[1]d [*a%d, *a%[2]d]\n", i+1, i)
	}

	for _, c := range []struct{ text, want string }{
		{"jobs: &a [*a]", "inside its own anchor"},
		{"jobs:\n- &a {<<: *a}", "line 2: the alias \"*a\" is inside"},
		{"jobs:\n- {<<: text}", "must be a mapping"},
		{"jobs:\n- {<<: {}, <<: {}}", `duplicate key "<<"`},
		{"jobs:\n- {<<: {name: a, name: b}}", `duplicate key "name"`},
		{"jobs:\n- &a {name: a, schedule: manual}\n- *a", `line 3: job "a" is already defined on line 2`},
		{"jobs:\n- name: &n " + strings.Repeat("x", 1<<20) + strings.Repeat("\n- name: *n", 1000), "aliases expanded"},
		{nested, "aliases expanded"},
	} {
		if _, err := Read(strings.NewReader(c.text)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.80q: got %.300v; want %q", c.text, err, c.want)
		}
	}
}

func TestErrorsTruncateLongValues(t *testing.T) {
	long := strings.Repeat("x", 10_000)
	entries := []string{"name: " + long, "name: *" + long, "? " + long, "name: a, schedule: every " + long, "name: a, schedule: at " + long}
	for _, key := range jobKeys[1:] { // all but name
		if key == "schedule" {
			entries = append(entries, "name: a, schedule: "+long)
		} else if key != "command" { // a long command is valid
			entries = append(entries, "name: a, schedule: 0 0 * * *, "+key+": "+long)
		}
	}

	for _, entry := range entries {
		if _, err := Read(strings.NewReader("jobs: [{" + entry + "}]")); err == nil || len(err.Error()) > 600 {
			t.Errorf("%.60s: got %.700v; want a short error", entry, err)
		}
	}
}

func TestReadAccepts100000Jobs(t *testing.T) {
	const count = 100_000
	var file strings.Builder
	file.WriteString("jobs:\n")
	for i := range count {
		fmt.Fprintf(&file, "  - name: tenant/%06d\n    schedule: every 5m\n", i)
	}

	if jobs, err := Read(strings.NewReader(file.String())); err != nil || len(jobs) != count {
		t.Errorf("a file of %d bytes: got %d jobs, %v", file.Len(), len(jobs), err)
	}
}
