package report

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/figure"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/observation"
)

// suggestedWindow is a round memory window that a run with the default wait covers.
const suggestedWindow = 90 * time.Second

// observedMemory compares how long, and for how many runs, slots were remembered with what the
// backend declares.
func observedMemory(c Certificate) string {
	observed := c.remembered()
	if observed <= 0 {
		return fmt.Sprintf("slots were remembered for a time that the certificate does not record (declared: %s)", c.Description.memoryText())
	}

	declared := c.declaredMemory()
	isCovered := observation.Covers(observed, declared.Window)
	text := "slots were remembered for " + kit.Wait(observed)
	if declared.Runs > 0 {
		if runs := c.count(figure.RememberedSlots, "memory/granted-slots"); runs > 0 {
			text += fmt.Sprintf(" and for %d runs", runs)
		}
	}
	text += fmt.Sprintf(" (declared: %s)", c.Description.memoryText())

	switch {
	case isCovered:
	case observed < observation.Default:
		text += fmt.Sprintf("; the observation was shorter than the %s that the default timing needs", kit.Wait(observation.Default))
	case declared.Window > 0:
		text += "; the rest of the window was not observed"
	}
	return text
}

// windowAdvice says how to cover a declared window of which a complete PASS observed only a part.
// It returns "" for any other run.
func (c Certificate) windowAdvice() string {
	window := c.declaredMemory().Window
	isShown := c.whyNotShown(memoryWindow) == ""
	if !isShown || window == 0 || observation.Covers(c.remembered(), window) {
		return ""
	}

	if observation.Covers(observation.Default, window) {
		return "run the suite again with the default of -observe; an overloaded machine also shortens the observation"
	}

	advice := fmt.Sprintf(`set a window of %.0fs in conformance.yaml, or run "anarchon certify"`, suggestedWindow.Seconds())
	if observation.Validate(window) == nil {
		advice = fmt.Sprintf("pass -observe %s (with a longer go test -timeout), or %s", store.FormatDuration(window), advice)
	}
	return advice
}

// remembered returns MemoryObservedSeconds as a duration. It rounds, because a float just below a
// whole millisecond would not cover the window.
func (c Certificate) remembered() time.Duration {
	return time.Duration(math.Round(c.MemoryObservedSeconds*1000)) * time.Millisecond
}

// memoryText returns Memory for display. Certificates store the text of [store.Memory.String],
// whose spelling of "forever" cannot change, because stores hold that text too.
func (d Description) memoryText() string {
	if d.Memory == (store.Memory{Forever: true}).String() {
		return "forever"
	}
	return d.Memory
}

// declaredMemory returns the bounds in Description.Memory, which is a text of [store.Memory.String]
// such as "5m and 1000 runs per job". A store that remembers forever has no bounds.
func (c Certificate) declaredMemory() store.Memory {
	var m store.Memory
	for bound := range strings.SplitSeq(c.Description.Memory, " and ") {
		if runs, ok := strings.CutSuffix(bound, " runs per job"); ok {
			m.Runs, _ = strconv.Atoi(runs)
		} else if window, err := time.ParseDuration(bound); err == nil && window > 0 {
			m.Window = window
		}
	}
	return m
}
