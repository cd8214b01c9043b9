package tier

import (
	"strconv"
	"testing"
)

func TestEveryReleaseIsInOneShard(t *testing.T) {
	for index := range 4 * ReleaseShards {
		shards := 0
		for i := range ReleaseShards {
			t.Setenv(ShardVariable, strconv.Itoa(i+1))
			if isSelected, _ := SelectsRelease(index); isSelected {
				shards++
			}
		}
		if shards != 1 {
			t.Errorf("release %d is in %d shards, want 1", index, shards)
		}

		t.Setenv(ShardVariable, "")
		if isSelected, _ := SelectsRelease(index); !isSelected {
			t.Errorf("release %d is left out although no shard is selected", index)
		}
	}
}

func TestUnknownShardIsRefused(t *testing.T) {
	for _, value := range []string{"0", "first", strconv.Itoa(ReleaseShards + 1)} {
		t.Setenv(ShardVariable, value)
		if _, err := SelectsRelease(0); err == nil {
			t.Errorf("the shard %q was accepted, want an error", value)
		}
	}
}
