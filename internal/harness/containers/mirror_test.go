package containers

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"

	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"

	"github.com/anarchon-go/anarchon/internal/harness/containers/images"
)

func TestLocalImageIsNotPulledFromMirror(t *testing.T) {
	if os.Getenv("WITH_MIRROR") != "" { // a child process, because testcontainers reads its settings once
		start(t)
		return
	}
	if testing.Short() {
		t.Skip("-short: the test needs a server in a container")
	}
	NeedImage(t, "redis-8.8")
	ref := images.Reference("redis-8.8")
	if !images.IsLocal(ref) {
		t.Skipf("the image is replaced with %s, which may be pulled", ref)
	}

	var requests atomic.Int32
	mirror := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		http.NotFound(w, r)
	}))
	defer mirror.Close()
	prefix := mirror.Listener.Addr().String()

	// Remove the tag, which is missing if the test fails.
	defer withEngine(context.Background(), func(e *testcontainers.DockerClient) error {
		_, err := e.ImageRemove(context.Background(), prefix+"/"+ref, client.ImageRemoveOptions{})
		return err
	})

	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestLocalImageIsNotPulledFromMirror$")
	child.Env = append(os.Environ(), "WITH_MIRROR=1", "TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX="+prefix)
	if out, err := child.CombinedOutput(); err != nil {
		t.Errorf("starting the container: %v\n%s", err, out)
	}
	if n := requests.Load(); n != 0 {
		t.Errorf("the mirror received %d requests, want 0", n)
	}
}
