package schedulertest

import (
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
)

func TestClosedSlotIsNotRetried(t *testing.T) {
	for name, damages := range map[string]bool{"sound records": false, "damaged namespace record": true} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w *world) {
				w.start(core.Options{}, w.reportJob(time.Hour))
				at(afterFailure)
				if damages {
					w.damageNamespaceRecord()
				}

				at(retriedSlot + 90*time.Second) // between retries 1 and 2
				slot := midnight.Add(retriedSlot).UnixMilli()
				record := w.versionedRecord()
				record.Value.Closures.Add(control.Closure{First: slot, Last: slot + 1, At: time.Now().UnixMilli(), Who: "kim"}, 0)
				w.putRecord(record.Encode(control.JobKey("job")))

				at(retriedSlot + 3*time.Hour)
				w.wantRetries(1, 1)
			})
		})
	}
}

func TestRetryWithADamagedJobRecord(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.start(core.Options{}, w.reportJob(5*time.Second))
		at(afterFailure)
		w.putRecord(store.ControlRecord{Key: control.JobKey("job"), Value: `{"closures":7}`, Version: w.versionedRecord().Version})

		at(retriedSlot + 3*time.Hour)
		w.wantRetries(1, 1)
	})
}

// versionedRecord returns the control record of the job "job", whether or not the namespace record is damaged.
func (w *world) versionedRecord() control.Versioned[control.Job] {
	records, _ := operator.Read(w.t.Context(), w.st, "job")
	return records.Jobs["job"]
}
