package redisstore

import (
	"fmt"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// resized changes the namespace's memory window as an operator would, and returns the job on a new
// instance with that window. The old instance keeps claiming, as it does until its next check of the
// namespace.
func (j *scriptJob) resized(m store.Memory) *scriptJob {
	j.Helper()
	j.b.namespaceChecked.Store(new(time.Now().Add(time.Hour)))
	j.do("hset", j.b.keys.meta(), "memory", encodeMemory(m))

	resized := *j
	resized.b = open(j, options{
		"url": sharedURL(j), "namespace": j.b.settings.namespace, "callTimeout": "20s",
		"strategy": strategyIDMP, "duration": m.Window.String(), "maxSize": m.Runs,
	}, j.clock.use)
	return &resized
}

// wantNotApplied checks that a claim for slot fails with an error that contains text.
func (j *scriptJob) wantNotApplied(slot int64, text string) {
	j.Helper()
	_, err := j.b.Claim(bg, j.request(slot))
	wantClass(j.T, err, store.ErrNotApplied, text)
}

func TestScriptOfIDMPAdoptsLargerSettings(t *testing.T) {
	for _, larger := range []store.Memory{
		{Window: 10 * time.Minute, Runs: 10},
		{Window: 5 * time.Minute, Runs: 20},
		{Window: 10 * time.Minute, Runs: 20},
	} {
		t.Run(fmt.Sprint(larger), func(t *testing.T) {
			old := newScriptJob(t, options{"strategy": strategyIDMP, "duration": "5m", "maxSize": 10})
			old.runAt(noon)
			grown := old.resized(larger)
			grown.wantNotApplied(noon, "resumes by itself in "+store.FormatDuration(larger.Window))

			// The old instance keeps its ids, and its next grant restarts the wait.
			mustClaim(t, old.b, old.request(noon), store.VerdictFinished)
			last := noon + minuteMS
			old.runAt(last)
			resumed := last + larger.Window.Milliseconds()
			grown.clock.set(resumed - 1)
			grown.wantNotApplied(last, "resumes by itself in 1s")

			for n := range int64(larger.Runs) {
				grown.runAt(resumed + n)
			}
			old.wantNotApplied(resumed, fmt.Sprintf("has IDMP-DURATION %v and IDMP-MAXSIZE %d", larger.Window.Seconds(), larger.Runs))
			mustClaim(t, grown.b, grown.request(resumed), store.VerdictFinished)
		})
	}
}

func TestScriptOfIDMPNeverAdoptsASmallerSetting(t *testing.T) {
	for _, smaller := range []store.Memory{
		{Window: time.Minute, Runs: 10},
		{Window: 5 * time.Minute, Runs: 5},
		{Window: time.Minute, Runs: 20},
		{Window: 10 * time.Minute, Runs: 5},
	} {
		t.Run(fmt.Sprint(smaller), func(t *testing.T) {
			old := newScriptJob(t, options{"strategy": strategyIDMP, "duration": "5m", "maxSize": 10})
			old.runAt(noon)

			old.clock.add(time.Hour) // the server expires ids by its real clock
			old.resized(smaller).wantNotApplied(noon+hourMS, "XCFGSET")
			mustClaim(t, old.b, old.request(noon), store.VerdictFinished)
		})
	}
}

func TestScriptOfIDMPAdoptsLargerSettingsWithoutJobState(t *testing.T) {
	old := newScriptJob(t, options{"strategy": strategyIDMP})
	slot := old.admin.Time(bg).Val().UnixMilli() // the IDs of stream entries follow the real clock
	old.runAt(slot)
	old.do("del", old.keys[jobKeyIndex])

	grown := old.resized(store.Memory{Window: 10 * time.Minute, Runs: 1000})
	grown.wantNotApplied(slot, "resumes by itself")
	grown.runAt(slot + hourMS)
}
