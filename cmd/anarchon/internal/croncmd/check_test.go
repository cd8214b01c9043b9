package croncmd

import (
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/core"
)

func TestCheckWarnsOfIneffectiveRetryFor(t *testing.T) {
	timing := core.Timing{RetryFor: 6 * time.Hour}
	file := &crontab.File{Jobs: []crontab.Job{
		{Name: "hourly", Line: 2, Schedule: core.Every(time.Hour), Timing: timing},
		{Name: "frequent", Line: 4, Schedule: core.Every(2 * time.Minute), Timing: timing},
	}}

	warnings := checkWarnings(cronSource{path: "crontab"}, file)
	if len(warnings) != 1 {
		t.Fatalf("warnings = %q, want one", warnings)
	}
	if want := "crontab:4: retry-for (6h) has no effect"; !strings.HasPrefix(warnings[0], want) {
		t.Errorf("warning = %q, want the prefix %q", warnings[0], want)
	}
}
