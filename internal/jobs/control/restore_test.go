package control

import (
	"reflect"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

func TestCopiesAreRestoredInAnyOrder(t *testing.T) {
	active := NamespacePause{From: 10, Until: store.Forever, By: "kim"}
	exempting := NamespacePause{From: 10, Until: store.Forever, By: "kim", Exempt: map[string]int64{"job": 20}}
	repeated := NamespacePause{From: 10, Until: store.Forever, By: "kim", RepeatedAt: 30}
	ended := NamespacePause{From: 10, Until: 40}
	next := NamespacePause{From: 50, Until: 90, By: "lee"}

	// Each copy is newer than those before it.
	copies := []Namespace{{}, {Pause: active}, {Pause: exempting}, {Pause: repeated}, {Pause: ended}, {Pause: next, Pauses: Spans{{From: 10, Until: 40}}}}
	for i, newer := range copies {
		for _, older := range copies[:i] {
			for _, order := range [][]Namespace{{older, newer}, {newer, older}} {
				var n Namespace
				for _, known := range order {
					n.RestorePause(&known)
				}

				if !reflect.DeepEqual(n.Pause, newer.Pause) {
					t.Errorf("restoring %+v gives %+v; want the newer pause", order, n.Pause)
				}
				if n.RestorePause(&older) || n.RestorePause(&newer) {
					t.Errorf("restoring %+v again changes the record", order)
				}
			}
		}
	}
}

func TestResumeIsRecordedOnlyInANewRecord(t *testing.T) {
	n := Namespace{RegisteredAt: 1000}
	n.RecordResume([]string{"job"}, 2000)
	if n.Resumed["job"] != 2000 {
		t.Errorf("Resumed = %v, want the job at 2000", n.Resumed)
	}

	later := n.RegisteredAt + MaxRestoredAge.Milliseconds()
	if err := n.Prune(later); err != nil {
		t.Fatal(err)
	}
	n.RecordResume([]string{AllJobs}, later)
	if n.Resumed != nil {
		t.Errorf("Resumed = %v, want nil", n.Resumed)
	}
}
