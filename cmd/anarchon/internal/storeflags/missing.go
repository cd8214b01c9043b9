package storeflags

import (
	"errors"
	"regexp"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/inspection"
)

// oldNoResponders is in the error of the NATS plugin of 0.11 and earlier for a request that no server
// responds to. It contains [inspection.MissingStore], although the store may exist.
const oldNoResponders = "again unless create=false"

// oldMissingHistory matches that plugin's error for a namespace without its history stream.
var oldMissingHistory = regexp.MustCompile(`there is no stream \S+_history, and create=false`)

// IsMissingStore reports whether err means that the store does not exist and create=false prevented
// its creation.
func IsMissingStore(err error) bool {
	if err == nil || errors.Is(err, store.ErrUnavailable) {
		return false
	}

	hasOtherCause := strings.Contains(err.Error(), oldNoResponders) || IsMissingHistory(err)
	return strings.Contains(err.Error(), inspection.MissingStore) && !hasOtherCause
}

// IsMissingHistory reports whether err is the refusal of an older NATS plugin to open a namespace
// that lacks only its history stream. A current plugin warns with [inspection.NeedsCreate] instead.
func IsMissingHistory(err error) bool {
	return err != nil && oldMissingHistory.MatchString(err.Error())
}
