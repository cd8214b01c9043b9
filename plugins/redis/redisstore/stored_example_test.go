package redisstore

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// TestDocFileShowsStoredValues runs the example in doc.go on a server.
func TestDocFileShowsStoredValues(t *testing.T) {
	const slot = 1_800_000_000_000
	j := newScriptJob(t, nil)

	j.clock.set(slot + 250)
	q := claimOf("report", slot)
	q.ID = store.ClaimID(bytes.Repeat([]byte{0xaa}, len(q.ID)))
	q.Instance = "web-1"
	q.Schedule = "every 1h"
	q.Fingerprint = "every 1h0m0s"
	mustClaim(t, j.b, q, store.VerdictWon)
	j.wantInDocFile(q)

	j.clock.set(slot + 31_000)
	q.ID = store.ClaimID(bytes.Repeat([]byte{0xbb}, len(q.ID)))
	q.Instance = "web-2"
	q.Reason = store.ReasonTakeover
	q.After = 1
	won := mustClaim(t, j.b, q, store.VerdictWon)
	j.wantInDocFile(q)

	j.clock.set(slot + 35_000)
	mustFinish(t, j.b, finishOf(q, won, store.OutcomeSuccess), true)
	j.wantInDocFile(q)
}

// wantInDocFile checks that one block of doc.go shows exactly the values that are stored
// for q's job, with q's ID shortened.
func (j *scriptJob) wantInDocFile(q store.ClaimRequest) {
	j.Helper()
	doc, err := os.ReadFile("doc.go")
	if err != nil {
		j.Fatal(err)
	}

	var block strings.Builder
	add := func(label, value string) {
		value = strings.ReplaceAll(value, q.ID.String(), q.ID.String()[:4])
		for line := range strings.Lines(strings.TrimSpace(value)) {
			fmt.Fprintf(&block, "//\t%-8s %s\n", label, strings.TrimSpace(line))
			label = ""
		}
	}

	keys := j.b.keys.leaseKeys(q.Job)
	jobKey, historyKey, openKey := keys[0], keys[1], keys[2]
	for _, field := range []string{"state", "runs", "last", "pause"} {
		add(field, j.admin.HGet(bg, jobKey, field).Val())
	}
	for _, run := range j.admin.ZRange(bg, historyKey, 0, -1).Val() {
		add("history", run)
	}
	for id, job := range j.admin.HGetAll(bg, openKey).Val() {
		add("open", id+" -> "+job)
	}

	if !strings.Contains(string(doc), "//\n"+block.String()+"//\n") {
		j.Errorf("doc.go has no block with the stored values:\n%s", &block)
	}
}
