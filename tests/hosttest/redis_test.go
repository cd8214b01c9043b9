package hosttest

import (
	"os"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/containertest"
	"github.com/anarchon-go/anarchon/storekit"
)

// redis returns the Redis plugin with a namespace that is private to the test. It uses the server
// named in the environment, or starts one.
func redis(t *testing.T) storekit.Plugin {
	t.Helper()
	url := os.Getenv("ANARCHON_TEST_REDIS_URL")
	if url == "" {
		url = startRedis(t)
	}
	return storekit.Plugin{
		Name:   "redis",
		Config: map[string]any{"url": url, "namespace": "hosttest-" + store.NewClaimID().String()},
	}
}

// startRedis starts a server in a container that is removed with the test.
func startRedis(t *testing.T) (url string) {
	t.Helper()
	c := containertest.Start(t, containertest.Redis("--save", "", "--appendonly", "no"))
	return "redis://" + c.Addr()
}
