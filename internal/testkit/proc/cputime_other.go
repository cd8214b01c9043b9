//go:build !unix

package proc

import "time"

// CPUTime returns 0, because CPU time is not available on this platform.
func CPUTime() time.Duration { return 0 }
