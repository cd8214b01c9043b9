package control

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// newerNamespace is a record of a later version, with the unknown fields a, b, c and d.
const newerNamespace = `{"pause":{"from":1,"until":2,"by":"kim","a":1},` +
	`"requests":[{"job":"j","id":3,"who":"kim","expires":4,"b":[2]}],` +
	`"cancellations":[{"job":"j","slot":5,"who":"kim","at":6,"c":{"x":9007199254740993}}],"d":"4"}`

func TestWritePreservesUnknownFields(t *testing.T) {
	v, err := Decode[Namespace](store.ControlRecord{Key: NamespaceKey, Value: newerNamespace, Version: 7})
	if err != nil {
		t.Fatal(err)
	}

	v.Value.Pause.By = ""
	want := store.ControlRecord{Key: NamespaceKey, Value: strings.Replace(newerNamespace, `"by":"kim",`, "", 1), Version: 7}
	if got := v.Encode(NamespaceKey); got != want {
		t.Errorf("Encode = %+v; want %+v", got, want)
	}
}

// The records have the unknown field "later" in every object that keeps such fields.
const (
	laterNamespace = `{"pause":{"from":1,"until":900,"by":"kim, all jobs",` +
		`"parts":[{"by":"kim, all jobs","until":900,"later":"part"}],"later":"pause"},` +
		`"requests":[{"job":"j","id":3,"who":"kim","expires":900,"later":"request"}],` +
		`"cancellations":[{"job":"j","slot":5,"who":"kim","at":6,"later":"cancellation"}],"later":"namespace"}`
	laterJob = `{"definition":{"schedule":"at 2027-01-05T02:30:00Z","fingerprint":"","since":0,"jitter":0,"lease":0,` +
		`"heartbeat":0,"maxLate":0,"catchUp":0,"stopTimeout":0,"overlap":"","maxAttempts":0,"historySize":0,` +
		`"oneOffCatchUp":7,"later":"definition"},` +
		`"closures":[{"first":1,"last":2,"at":3,"who":"kim","later":"closure"}],"later":"job"}`
)

// checkKeepsUnknownFields applies change to a stored record, and checks that it writes something and keeps
// every field "later", except for the one with the value dropped.
func checkKeepsUnknownFields[R Record](t *testing.T, name, stored, dropped string, change func(*R)) {
	t.Helper()
	v, err := Decode[R](store.ControlRecord{Value: stored, Version: 1})
	if err != nil {
		t.Fatal(err)
	}

	if unchanged := v.Encode("").Value; unchanged != stored {
		t.Errorf("without a change, the record is written as %s, want %s", unchanged, stored)
	}

	change(&v.Value)
	after := v.Encode("").Value
	if after == stored {
		t.Errorf("%s changed nothing", name)
	}

	for _, m := range regexp.MustCompile(`"later":"(\w+)"`).FindAllStringSubmatch(stored, -1) {
		if n := strings.Count(after, m[0]); n != 1 && m[1] != dropped {
			t.Errorf("after %s, the record has %s %d times, want once: %s", name, m[0], n, after)
		}
	}
}

func TestOperationsKeepUnknownFields(t *testing.T) {
	const now = 10
	for name, change := range map[string]func(*Namespace){
		"joining the pause":   func(n *Namespace) { n.StartPause(now, 2000, "lee"+store.ForAll, "") },
		"extending the pause": func(n *Namespace) { n.StartPause(now, 2000, "kim"+store.ForAll, "") },
		"ExemptJobs":          func(n *Namespace) { _ = n.Pause.ExemptJobs([]string{"j"}, now) },
		"RecordResume":        func(n *Namespace) { n.RecordResume([]string{"j"}, now) },
		"RestorePause":        func(n *Namespace) { n.RestorePause(&Namespace{Pauses: Spans{{From: -2, Until: -1}}}) },
		"Submit":              func(n *Namespace) { _ = n.Submit(Request{Job: "k", ID: now, Expires: 900}, now) },
		"AddCancellation":     func(n *Namespace) { n.AddCancellation(Cancellation{Job: "k", At: now}) },
	} {
		checkKeepsUnknownFields(t, name, laterNamespace, "", change)
	}
	checkKeepsUnknownFields(t, "EndPause", laterNamespace, "part", func(n *Namespace) { n.EndPause(now, "lee") })

	ranOtherSchedule := &store.JobState{Granted: true, Schedule: "a"}
	for name, change := range map[string]func(*Job){
		"Register":         func(j *Job) { j.Register(Definition{Schedule: "b"}, nil, now) },
		"RecordShutdown":   func(j *Job) { j.RecordShutdown(Definition{Schedule: "b"}, ranOtherSchedule, now) },
		"KeepPause":        func(j *Job) { j.KeepPause(store.Pause{From: 1, Until: 2}, now) },
		"adding a closure": func(j *Job) { j.Closures.Add(Closure{First: 4, Last: 4}, 0) },
	} {
		checkKeepsUnknownFields(t, name, laterJob, "", change)
	}
}

func TestDamagedRecords(t *testing.T) {
	var s Snapshot
	damaged := store.ControlRecord{Key: JobKey("j"), Value: `{"forgottenAt":1,"pauses":2}`, Version: 3}
	if err := s.Add(store.GetControlAnswer{Records: []store.ControlRecord{damaged}}); err != nil {
		t.Fatal(err)
	}
	if j := s.Jobs["j"]; j.Version != 3 || j.Value.ForgottenAt != 0 {
		t.Errorf("a damaged job record is read as %+v; want version 3 and the zero value", j)
	}

	err := s.Add(store.GetControlAnswer{Records: []store.ControlRecord{{Key: NamespaceKey, Value: `[]`, Version: 1}}})
	if !errors.As(err, new(*DamagedError)) {
		t.Errorf("a damaged namespace record gives %v; want a DamagedError", err)
	}
}

func FuzzDecode(f *testing.F) {
	for _, value := range []string{newerNamespace, laterNamespace, laterJob, `{"x":null,"x":"\ud800"}`} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		checkRewrite[Namespace](t, value)
		checkRewrite[Job](t, value)
	})
}

// checkRewrite checks that a record that can be decoded is written in a form that a second rewrite keeps.
func checkRewrite[R Record](t *testing.T, value string) {
	v, err := Decode[R](store.ControlRecord{Value: value, Version: 1})
	if err != nil {
		return
	}

	written := v.Encode("")
	again, err := Decode[R](written)
	if err != nil {
		t.Fatalf("%q is written as %s, which cannot be decoded: %v", value, written.Value, err)
	}
	if got := again.Encode(""); got != written {
		t.Errorf("%q is written as %s, and then as %s", value, written.Value, got.Value)
	}
}
