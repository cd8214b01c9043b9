package tier

import (
	"fmt"
	"os"
	"strconv"
)

const (
	// ReleaseShards is the number of parts of make check-all that share the releases.
	ReleaseShards = 3
	// ShardVariable is the environment variable that selects a shard, from 1 to ReleaseShards.
	// If it is empty, all releases are selected.
	ShardVariable = "ANARCHON_TEST_RELEASE_SHARD"
)

// SelectsRelease reports whether the release with this index is in the selected shard. Releases are
// assigned round-robin, because the newer ones have more programs to build.
func SelectsRelease(index int) (bool, error) {
	value := os.Getenv(ShardVariable)
	if value == "" {
		return true, nil
	}

	shard, err := strconv.Atoi(value)
	if err != nil || shard < 1 || shard > ReleaseShards {
		return false, fmt.Errorf("%s=%s is not a shard; use 1 to %d, or unset it for all releases", ShardVariable, value, ReleaseShards)
	}
	return index%ReleaseShards == shard-1, nil
}
