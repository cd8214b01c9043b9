package kit

import (
	"context"

	"github.com/anarchon-go/anarchon/conformance/internal/skip"
)

// Stallable is a [Subject] whose [Server] may have a disk that can be stalled.
type Stallable interface {
	// LacksDisk returns the reason why the disk cannot be stalled, or "" if it can.
	LacksDisk() string
	// StallDisk keeps the server's writes from becoming durable, while the server keeps running.
	// The stall ends when the server crashes, and the crash discards those writes.
	StallDisk(ctx context.Context) error
}

// Disk returns the subject as a [Stallable], or ends the check as skipped if the store's disk
// cannot be stalled. The check must declare [NeedCrash], and must end a stall by crashing and
// restarting the server.
func (r *Run) Disk() Stallable {
	reason := skip.NotCovered + "the subject cannot stall its store's disk"
	disk, ok := r.suite.Subject.(Stallable)
	if ok {
		reason = disk.LacksDisk()
	}

	if reason != "" {
		r.skip(NeedCrash, reason)
	}
	return disk
}
