package scenarios

import (
	"path/filepath"
	"slices"
	"testing"
)

func TestScenariosThatPauseNeedPause(t *testing.T) {
	if testing.Short() {
		t.Skip("the test builds plugins")
	}

	for plugin, want := range map[string][]int{"./testdata/minimal": {19, 20, 21}, "../../../plugins/sqlite": nil} {
		st, err := Open(t.Context(), Options{Path: plugin, Config: map[string]string{"path": filepath.Join(t.TempDir(), "jobs.db")}})
		mustStart(t, err)
		defer st.Close()

		var skipped []int
		for _, s := range Scenarios() {
			appliesOtherwise := s.Lease != nil && s.Breaks == BreaksNothing
			if appliesOtherwise && st.skipReason(s) != "" {
				skipped = append(skipped, s.ID)
			}
		}
		if !slices.Equal(skipped, want) {
			t.Errorf("%s: skipped scenarios = %v, want %v", plugin, skipped, want)
		}
	}
}
