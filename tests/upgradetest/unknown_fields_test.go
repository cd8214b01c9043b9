package upgradetest

import (
	"regexp"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

// laterField stands for a field that a later release has added. A float64 cannot hold its value.
const laterField = `"later":9007199254740993`

// lastingObject matches the start of each object in a control record that the commands of
// TestRecordsKeepUnknownFields do not remove. Old requests and cancellations expire, and a resume drops the
// parts of a pause, so the tests of package control cover those.
var lastingObject = regexp.MustCompile(`^\{|"(pause|definition)":\{|"closures":\[\{`)

// TestRecordsKeepUnknownFields adds a field to the objects in recorded stores, and checks that the commands
// and an instance keep it.
func TestRecordsKeepUnknownFields(t *testing.T) {
	t.Parallel()
	for name, job := range map[string]string{"0.17.0": "once", "0.18.0": "once", "0.18.0-joined": "mail"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			database := copyRecordedStore(t, name)
			client := open(t, current.plugin(t, "sqlite"), database.config)
			sh := newShell(t, current, database)
			read := func() []store.ControlRecord {
				keys := []string{control.NamespaceKey, control.JobKey(job)}
				return must(store.GetControl(t.Context(), client, store.GetControlRequest{Keys: keys}))(t).Records
			}

			records := read()
			want := map[string]int{}
			for i, r := range records {
				records[i].Value = lastingObject.ReplaceAllString(r.Value, "${0}"+laterField+",")
				want[r.Key] = strings.Count(records[i].Value, laterField)
			}
			must(store.PutControl(t.Context(), client, store.PutControlRequest{Records: records}))(t)

			checkAfter := func(operation string) {
				t.Helper()
				for _, r := range read() {
					if got := strings.Count(r.Value, laterField); got != want[r.Key] {
						t.Fatalf("after %s, %s has %d unknown fields, want %d: %s", operation, r.Key, got, want[r.Key], r.Value)
					}
				}
			}

			in := startInstance(t, current, "svc", database)
			in.checkPaused(0)
			checkAfter("the start of an instance")

			for _, line := range []string{
				"pause -all -by kim -why disks", "resume " + job, "resume -all",
				"pause " + job + " -why a", "resume " + job, "pause " + job + " -why b", "resume " + job,
				"trigger svc/frequent", "forget " + job,
			} {
				sh.run(line)
				checkAfter(line)
			}

			in.await("started", "svc/long", 0)
			sh.run("stop svc/long -why hangs")
			in.await("cancelled", "svc/long", 0)
			in.stop()
			checkAfter("a stop and a shutdown")
		})
	}
}
