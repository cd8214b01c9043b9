package storeflags

import (
	"errors"
	"regexp"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/inspection"
)

// The NATS plugin of 0.11 and earlier has [inspection.MissingStore] in two other errors: that of a
// request that no server responds to, and that of a namespace without its history stream.
var (
	oldNoResponders   = regexp.MustCompile(`again unless create=false`)
	oldMissingHistory = regexp.MustCompile(`there is no stream \S+_history, and create=false`)
)

// IsMissingStore reports whether err means that the store does not exist and create=false prevented
// its creation.
func IsMissingStore(err error) bool {
	if err == nil || errors.Is(err, store.ErrUnavailable) {
		return false
	}

	hasOtherCause := oldNoResponders.MatchString(err.Error()) || IsMissingHistory(err)
	return strings.Contains(err.Error(), inspection.MissingStore) && !hasOtherCause
}

// IsMissingHistory reports whether err is the refusal of an older NATS plugin to open a namespace
// that lacks only its history stream. A current plugin warns with [inspection.NeedsCreate] instead.
func IsMissingHistory(err error) bool {
	return err != nil && oldMissingHistory.MatchString(err.Error())
}
