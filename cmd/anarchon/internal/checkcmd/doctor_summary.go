package checkcmd

import (
	"strings"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/output"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/storeflags"
	"github.com/anarchon-go/anarchon/internal/cli/screen"
)

func (r DoctorReport) summarize(s *screen.Screen) {
	s.Printf("%s", r.heading(r.Namespace))
	if !r.description.Memory.Forever {
		s.Printf("Declared memory window: %s.", output.Memory(r.Store.Memory))
	}
	if r.empty {
		s.Printf("%s", storeflags.EmptyStoreNote)
	}

	printFindings(s, "warning: ", r.allWarnings())
	if len(r.Abandoned) > 0 {
		s.Printf("\n%s", strings.ReplaceAll(abandonedAdvice, "\n", " ")+closeCommand)
	}

	// A job whose timing is valid still cannot run on a store with a fault.
	fault := r.storeFault()
	if fault == nil {
		printJobTable(s, r.Jobs, func(job int) string { return r.Jobs[job].label("ok") })
	}
	printFindings(s, "", describeRefusals(r))
	if fault != nil {
		printFindings(s, "FAULT: ", []string{fault.Error()})
	}

	if r.mayCreate {
		s.Printf("\nThe plugin may have set the store up.")
	}
	untested := "real claims, which anarchon certify tries"
	if len(r.Jobs) == 0 {
		untested = "your jobs (add -jobs FILE), and real claims (anarchon certify)"
	}
	s.Printf("\nNot tested: %s.", untested)
}

func (r DoctorReport) verdictLine() string {
	switch {
	case r.storeFault() != nil:
		return "FAIL: no job can run on this store"
	case r.verdict() != nil:
		return "FAIL: " + refusedCount(r.Jobs)
	}

	text := "OK: doctor found no problem"
	if n := len(r.countedWarnings()); n > 0 {
		text += " besides " + formatCount(n, "warning")
	}
	return text
}
