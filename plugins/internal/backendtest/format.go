package backendtest

import (
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
)

// CallsKeepUnknownFields makes every kind of call on the run that q has won: first through running,
// which was open when a later version added its fields, then through a backend from open, and then
// through running again. After each call, check must verify that the fields remain.
func CallsKeepUnknownFields(t *testing.T, running store.Store, q store.ClaimRequest, open func() store.Store, check func(after string)) {
	won := MustClaim(t, running, q, store.VerdictWon)
	use := func(b store.Store) {
		MustRenew(t, b, heartbeatOf(q, won))
		check("heartbeat")

		MustFinish(t, b, finishOf(q, won, store.OutcomeReleased), true)
		check("release")

		q.ID = store.NewClaimID()
		q.After++
		won = MustClaim(t, b, q, store.VerdictWon)
		check("takeover")

		if u, err := b.Unfinished(t.Context(), store.UnfinishedRequest{}); err != nil || len(u.Runs) != 1 {
			t.Fatalf("unfinished = %+v, %v; want one run", u, err)
		}
		if n := len(History(t, b, q.Job)); n != q.After+1 {
			t.Fatalf("%d attempts; want %d", n, q.After+1)
		}
		check("recalls")
	}

	use(running)
	use(open())
	use(running)

	MustFinish(t, running, finishOf(q, won, store.OutcomeSuccess), true)
	check("finish")
}
