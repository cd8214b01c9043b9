//go:build !unix

package machine

import "time"

// cpuTime returns 0, because CPU time is not available on this platform.
func cpuTime() time.Duration { return 0 }
