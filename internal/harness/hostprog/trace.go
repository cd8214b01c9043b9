package hostprog

import (
	"context"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// traced returns a store that writes a Line for each claim, heartbeat and finish.
func traced(s store.Store, w *writer) store.Store {
	return wrap.Observe(s, func(_ context.Context, sent time.Time, request, response any, err error) {
		var l Line
		switch q := request.(type) {
		case store.ClaimRequest:
			ans := response.(store.ClaimAnswer)
			l = Line{
				What:    "claim",
				Job:     q.Job,
				Slot:    q.Slot,
				Reason:  q.Reason.String(),
				Attempt: ans.Attempt,
				Token:   int64(ans.Token),
				Holder:  ans.Holder,
				Left:    ans.Left,
				Answer:  ans.Verdict.String(),
			}
		case store.HeartbeatRequest:
			answer := pick(response.(store.HeartbeatAnswer).Renewed, "renewed", "lost")
			l = Line{What: "heartbeat", Job: q.Job, Slot: q.Slot, Token: int64(q.Token), Answer: answer}
		case store.FinishRequest:
			answer := pick(response.(store.FinishAnswer).Recorded, "recorded", "lost")
			l = Line{What: "finish", Job: q.Job, Slot: q.Slot, Token: int64(q.Token), Reason: q.Outcome.String(), Answer: answer}
		default:
			return
		}

		if err != nil {
			l.Answer = ""
		}
		l.setError(err)

		// Read the clock only once for At and Took, because the process may be frozen at any
		// moment.
		l.At = time.Now()
		l.Took = l.At.Sub(sent)
		w.write(l)
	})
}

func pick(condition bool, ifTrue, ifFalse string) string {
	if condition {
		return ifTrue
	}
	return ifFalse
}
