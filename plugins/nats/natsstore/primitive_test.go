package natsstore

import (
	"fmt"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// TestWhyNotMessageIDs demonstrates why claims use conditional publishes instead of message ids.
// After a restart, the server rebuilds its table of ids only from the remaining messages, and a
// duplicate's response does not identify the winner. If this test fails, the server has improved
// and doc.go needs an update.
func TestWhyNotMessageIDs(t *testing.T) {
	s := ownServer(t, "jetstream: enabled")
	js := admin(t, s.url)

	// Limit the message count, as a single stream for both claims and history would have to.
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "ids", Subjects: []string{"ids"}, MaxMsgs: 3}); err != nil {
		testerr.Fatal(t, err)
	}
	if _, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "subjects", Subjects: []string{"subjects.*"}}); err != nil {
		testerr.Fatal(t, err)
	}

	byID := func(js jetstream.JetStream, slot int, instance string) bool {
		a, err := js.Publish(t.Context(), "ids", []byte(instance), jetstream.WithMsgID(fmt.Sprint(slot)))
		if err != nil {
			testerr.Fatal(t, err)
		}
		return !a.Duplicate
	}
	bySubject := func(js jetstream.JetStream, slot int, instance string) bool {
		_, err := js.Publish(t.Context(), fmt.Sprint("subjects.", slot), []byte(instance), jetstream.WithExpectLastSequencePerSubject(0))
		return err == nil
	}

	for slot := range 10 {
		for _, claim := range []func(jetstream.JetStream, int, string) bool{byID, bySubject} {
			if !claim(js, slot, "a") || claim(js, slot, "b") {
				t.Fatalf("slot %d does not have exactly one winner", slot)
			}
		}
	}

	// A duplicate's response gives only the winner's sequence number, and that message may be
	// deleted.
	a, err := js.Publish(t.Context(), "ids", []byte("b"), jetstream.WithMsgID("0"))
	if err != nil {
		testerr.Fatal(t, err)
	}
	if st, err := js.Stream(t.Context(), "ids"); err != nil {
		testerr.Fatal(t, err)
	} else if _, err := st.GetMsg(t.Context(), a.Sequence); err == nil {
		t.Error("the winning message still exists; want it removed by the limit")
	}

	s.stop()
	s.start(t, "jetstream: enabled")
	js = admin(t, s.url)

	if !byID(js, 0, "b") {
		t.Error("by message id the slot is still taken after a restart")
	}
	for slot := range 10 {
		if bySubject(js, slot, "b") {
			t.Errorf("by subject, slot %d is won again after a restart", slot)
		}
	}
}
