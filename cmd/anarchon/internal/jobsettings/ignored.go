package jobsettings

import (
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

// ClaimOnlyWarning returns the warning about the settings in t that a claim-only store ignores, or "".
// Jobs that set the same fields get the same text.
func ClaimOnlyWarning(t core.Timing) string {
	// The gap and the store's memory window affect only the error.
	_, warnings, _ := core.CheckTiming(t, time.Hour, store.Description{Kind: store.KindClaimOnly})
	return strings.Join(warnings, "; ")
}
