package store

import "strings"

// ForAll is the suffix of [PauseRequest.By] that marks a pause of all jobs, as in "kim, all jobs".
// Resuming all jobs ends only pauses with this suffix, so a job that was paused individually stays
// paused. Other versions of anarchon parse the stored suffix, so its value must never change.
const ForAll = ", all jobs"

// IsForAll reports whether p was set by pausing all jobs. See [ForAll].
func (p Pause) IsForAll() bool { return strings.HasSuffix(p.By, ForAll) }
