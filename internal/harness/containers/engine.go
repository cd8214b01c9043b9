package containers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"

	"github.com/anarchon-go/anarchon/internal/harness/containers/engine"
	"github.com/anarchon-go/anarchon/internal/harness/containers/images"
)

// ErrNoEngine is returned by [Start] and [Answers] when no container engine is reachable.
var ErrNoEngine = errors.New("cannot run the server in a container")

// T is the subset of testing.TB that [Need] uses.
type T interface {
	Helper()
	Skip(...any)
	Fatal(...any)
}

// Need skips the test, with setup instructions, if no container engine is reachable. If the
// environment variable CI is "true", it fails the test instead.
func Need(t T) {
	t.Helper()
	skipOrFail(t, Answers(context.Background()))
}

// NeedImage is like [Need], and also skips or fails the test if the engine lacks the image. Use it
// for images that cannot be built everywhere.
func NeedImage(t T, image string) {
	t.Helper()
	Need(t)
	skipOrFail(t, images.Require(context.Background(), image))
}

// skipOrFail ends the test if err is not nil: with a failure in CI, and otherwise with a skip.
func skipOrFail(t T, err error) {
	t.Helper()
	switch {
	case err == nil:
	case os.Getenv("CI") == "true":
		t.Fatal(err)
	default:
		t.Skip(err)
	}
}

// Answers checks that a container engine is reachable. The error wraps [ErrNoEngine] and includes
// the remedy.
func Answers(ctx context.Context) error {
	prepareEnvironment()
	err := locateEngine()
	if err == nil {
		err = pingEngine(ctx)
	}

	if err != nil {
		return fmt.Errorf("%w: %w; run make setup in the anarchon repository, %s; "+
			"to use a running server instead, pass -config", ErrNoEngine, err, engine.Remedy)
	}
	return nil
}

// locateEngine finds the engine once and sets DOCKER_HOST, because testcontainers searches fewer
// locations.
var locateEngine = sync.OnceValue(func() error {
	host, err := engine.Host(context.Background())
	if err != nil {
		return err
	}
	return os.Setenv("DOCKER_HOST", host)
})

func pingEngine(ctx context.Context) error {
	return withEngine(ctx, func(e *testcontainers.DockerClient) error {
		_, err := e.Info(ctx, client.InfoOptions{})
		return err
	})
}
