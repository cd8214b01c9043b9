package containers

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"

	"github.com/anarchon-go/anarchon/internal/engine"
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
	switch err := Answers(context.Background()); {
	case err == nil:
	case os.Getenv("CI") == "true":
		t.Fatal(err)
	default:
		t.Skip(err)
	}
}

// NeedImage is like [Need], and also skips or fails the test if the engine lacks the image. Use it
// for images that cannot be built everywhere.
func NeedImage(t T, image string) {
	t.Helper()
	Need(t)

	ref, err := reference(image)
	if err == nil {
		err = requireImage(context.Background(), image, ref)
	}

	switch {
	case err == nil:
	case os.Getenv("CI") == "true":
		t.Fatal(err)
	default:
		t.Skip(err)
	}
}

// requireImage returns an error unless the engine already has ref, the reference of image.
// It pulls nothing.
func requireImage(ctx context.Context, image, ref string) error {
	return withEngine(ctx, func(e *testcontainers.DockerClient) error {
		_, err := e.ImageInspect(ctx, ref)
		if errdefs.IsNotFound(err) {
			return missingImageError(image, ref)
		}
		return err
	})
}

// missingImageError returns the error for a ref that the engine lacks, with the remedy.
func missingImageError(image, ref string) error {
	if variable := OverrideVariable(image); os.Getenv(variable) == ref {
		return fmt.Errorf("the container engine has no image %s, which %s names; pull or build that image, or unset the variable", ref, variable)
	}
	return fmt.Errorf("the container engine has no image %s; create it with: make images", ref)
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
