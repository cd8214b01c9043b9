package scenarios

import (
	"fmt"
	"testing"

	"github.com/anarchon-go/anarchon/internal/testkit/budget"
)

// TestBudgetTakeover measures ten concurrent kills, ten stops and ten stalls of runners. `anarchon
// scenarios -takeovers 50` takes more samples, on any lease backend.
func TestBudgetTakeover(t *testing.T) {
	budget.Only(t)
	const kills = 10
	st, err := Open(t.Context(), Options{Path: "../../plugins/sqlite", Host: instance})
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	took, err := st.Takeovers(t.Context(), Short, kills, kills)
	if err != nil {
		t.Fatal(err)
	}
	worst, median := took[len(took)-1], took[len(took)/2]
	budget.Row(t, "scenarios", fmt.Sprintf("takeover after kill -9 on SQLite beyond the lease, the worst of %d", kills),
		(worst - Short.Lease).Seconds(), "s", budget.AtMost(1),
		fmt.Sprintf("lease %v, heartbeat %v; from the kill to the standby's start: median %.2f s, worst %.2f s", Short.Lease, Short.Heartbeat, median.Seconds(), worst.Seconds()))

	if took, err = st.HandOvers(t.Context(), Short, kills, kills); err != nil {
		t.Fatal(err)
	}
	worst, median = took[len(took)-1], took[len(took)/2]
	budget.Row(t, "scenarios", fmt.Sprintf("hand-over after SIGTERM on SQLite, the worst of %d", kills),
		worst.Seconds()/Short.Heartbeat.Seconds(), "heartbeats", budget.AtMost(2),
		fmt.Sprintf("heartbeat %v; from the signal to the standby's start: median %.2f s, worst %.2f s", Short.Heartbeat, median.Seconds(), worst.Seconds()))

	pause := Brisk.Lease - Brisk.Heartbeat
	kept, err := st.Pauses(t.Context(), Brisk, pause, kills, kills)
	if err != nil {
		t.Fatal(err)
	}
	budget.Row(t, "scenarios", fmt.Sprintf("healthy runners that keep their run through a pause of lease − heartbeat on SQLite, of %d", kills),
		float64(kept), "", budget.AtLeast(kills-1), fmt.Sprintf("lease %v, heartbeat %v, frozen for %v", Brisk.Lease, Brisk.Heartbeat, pause))
}
