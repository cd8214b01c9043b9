package status

import (
	"net/http"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

func newStoreWithoutClock() store.Store {
	return model.New(model.Options{ClaimOnly: &model.ClaimOnly{NoClock: true}})
}

func TestOldRunNowFormWithoutAClock(t *testing.T) {
	withIdleJob(t, newStoreWithoutClock, func(t *testing.T, svc *service) {
		const query = "?job=j&do=run"
		old := svc.openForm(t, query)
		time.Sleep(75 * time.Second)

		svc.click(t, query, old, http.StatusConflict, 0)
		refusal := svc.click(t, query, old, http.StatusConflict, 0)
		wantText(t, pageText(refusal), "Nothing was changed", "too late to start the run")

		// The refusal has a new form, which stays safe to repeat when it is old.
		fresh := repeatForm(refusal)
		svc.click(t, query, fresh, http.StatusSeeOther, 1)
		time.Sleep(75 * time.Second)
		svc.click(t, query, fresh, http.StatusSeeOther, 1)
	})
}
