package kit

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// ErrNoControl reports that a subject does not implement control records, or cannot list them. Its
// text is the start of the reason with which [Client.RequireControl] skips a check.
var ErrNoControl = errors.New("not applicable: the plugin does not implement an optional call for control records")

// RequireControl sends req, and ends the check as skipped if the subject returns
// [store.ErrUnsupported]. The check must belong to the family "control" or "prune".
func (c *Client) RequireControl(req store.GetControlRequest) {
	if c.SupportsControl(req) {
		return
	}

	call := "GetControl"
	if len(req.Keys) == 0 {
		call = "GetControl with a prefix"
	}
	c.run.end(Skip, noFinding, fmt.Sprintf("%v (%s)", ErrNoControl, call))
	runtime.Goexit()
}

// SupportsControl sends req, and reports whether the subject implements that form of the call.
func (c *Client) SupportsControl(req store.GetControlRequest) bool {
	return mustCall(c, "read of control records", func() (bool, error) {
		_, err := store.GetControl(c.run.ctx, c.Store(), req)
		if errors.Is(err, store.ErrUnsupported) {
			return false, nil
		}
		return true, err
	})
}

// GetControl reads control records and ends the check on an error.
func (c *Client) GetControl(req store.GetControlRequest) store.GetControlAnswer {
	return mustCall(c, "read of control records", func() (store.GetControlAnswer, error) {
		return store.GetControl(c.run.ctx, c.Store(), req)
	})
}

// PutControl writes control records and ends the check on an error.
func (c *Client) PutControl(req store.PutControlRequest) store.PutControlAnswer {
	return mustCall(c, "write of control records", func() (store.PutControlAnswer, error) {
		return store.PutControl(c.run.ctx, c.Store(), req)
	})
}

// checkControlRead validates the invariants of a response to GetControl.
func checkControlRead(q store.GetControlRequest, a store.GetControlAnswer) string {
	byKey := len(q.Keys) > 0
	switch {
	case byKey && a.Next != "":
		return fmt.Sprintf("a read of control records by key must have no next page; got %.40q", a.Next)
	case !byKey && len(a.Records) > q.Limit:
		return fmt.Sprintf("a page of control records must respect its limit: want at most %d records, got %d",
			q.Limit, len(a.Records))
	}

	seen := make(map[string]bool, len(a.Records))
	for _, record := range a.Records {
		switch {
		case byKey && !slices.Contains(q.Keys, record.Key):
			return fmt.Sprintf("the control record %+q was not requested", record.Key)
		case !strings.HasPrefix(record.Key, q.Prefix):
			return fmt.Sprintf("the key of the control record %+q does not begin with the prefix %+q", record.Key, q.Prefix)
		case record.Version < 1:
			return fmt.Sprintf("the control record %+q must have a version of at least 1, "+
				"or be omitted if it does not exist; got version %d",
				record.Key, record.Version)
		case seen[record.Key]:
			return fmt.Sprintf("the control record %+q appears twice in one response", record.Key)
		}
		seen[record.Key] = true
	}
	return ""
}

// checkControlWrite validates the invariants of a response to PutControl.
func checkControlWrite(q store.PutControlRequest, a store.PutControlAnswer) string {
	if len(a.Written) != len(q.Records) {
		return fmt.Sprintf("a write of %d control records must have as many results; got %d", len(q.Records), len(a.Written))
	}
	return ""
}

// showControlWrite formats the first records of a write, without their values.
func showControlWrite(q store.PutControlRequest) string {
	text := fmt.Sprintf("write of %d control records", len(q.Records))
	for _, record := range q.Records[:min(len(q.Records), shownControlRecords)] {
		text += fmt.Sprintf(", %s at version %d", shortJobName(record.Key), record.Version)
	}
	return text
}

// shownControlRecords is the number of records of a write that a failure report lists.
const shownControlRecords = 4
