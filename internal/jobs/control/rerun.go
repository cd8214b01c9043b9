package control

import (
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// rerunPrefix starts the suffix of a holder's name that names the slot of a re-run or a retry; see "Kinds
// of run" in the package comment. Other versions parse this phrase, so it must never change.
const rerunPrefix = " (repeats slot "

// RerunSuffix returns the end of the holder's name for a run that repeats slot.
func RerunSuffix(slot int64) string {
	return rerunPrefix + store.Time(slot).Format(time.RFC3339Nano) + ")"
}

// CutRerunSuffix returns text without its [RerunSuffix], and the slot that the suffix names. If
// text has no such suffix, it returns text and 0.
func CutRerunSuffix(text string) (rest string, slot int64) {
	i := strings.LastIndex(text, rerunPrefix)
	if i < 0 {
		return text, 0
	}

	at, err := time.Parse(time.RFC3339Nano+")", text[i+len(rerunPrefix):])
	if err != nil {
		return text, 0
	}
	return text[:i], at.UnixMilli()
}
