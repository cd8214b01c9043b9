package machine

import (
	"reflect"
	"testing"

	"github.com/anarchon-go/anarchon/core/internal/jobspec"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

func TestDefaultsAndDefinitionCoverEveryTimingSetting(t *testing.T) {
	definition := func(timing jobspec.Timing) control.Definition {
		d, _ := Registration{spec: JobSpec{Schedule: jobspec.Manual, jobPolicy: &jobPolicy{Timing: timing}}}.Definition()
		return d
	}

	for field := range reflect.TypeFor[jobspec.Timing]().Fields() {
		var changed jobspec.Timing
		setExampleValue(t, &changed, field)
		if (jobspec.Timing{}).WithDefaults(changed) != changed {
			t.Errorf("jobs do not inherit Options.Timing.%s; add the field to Timing.WithDefaults", field.Name)
		}
		if d := definition(changed); !d.Differs(definition(jobspec.Timing{})) {
			t.Errorf("a change of Timing.%s is not stored; add the field to control.Definition and Registration.Definition", field.Name)
		}
	}
}
