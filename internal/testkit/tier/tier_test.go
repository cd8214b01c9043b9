package tier

import "testing"

func TestSecondTierRunsOnlyOnRequest(t *testing.T) {
	for _, tt := range []struct {
		name             string
		variable         string
		isSelectedByName bool
		wantMerge        bool
	}{
		{name: "plain go test", wantMerge: true},
		{name: "go test -run", isSelectedByName: true},
		{name: "make check-all", variable: All},
		{name: "make check", variable: Merge, wantMerge: true},
		{name: "make check with -run", variable: Merge, isSelectedByName: true, wantMerge: true},
	} {
		if got := isMerge(tt.variable, tt.isSelectedByName); got != tt.wantMerge {
			t.Errorf("%s: limited to the first tier = %t, want %t", tt.name, got, tt.wantMerge)
		}
	}
}
