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

// ErrNoEngine is what [Start] and [Answers] fail with where no container engine answers.
var ErrNoEngine = errors.New("this server runs in a container, and no engine for it answers")

// T is what [Need] uses of a test.
type T interface {
	Helper()
	Skip(...any)
	Fatal(...any)
}

// Need skips a test that needs a container where no engine answers, and says what to do
// for it. On CI (the variable CI is "true") the test fails.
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

// NeedImage is [Need] for a server whose image can't be made everywhere: where the engine
// lacks it the test is skipped, too.
func NeedImage(t T, image string) {
	t.Helper()
	Need(t)
	ref, err := reference(image)
	if err == nil {
		err = requireImage(context.Background(), ref)
	}
	switch {
	case err == nil:
	case os.Getenv("CI") == "true":
		t.Fatal(err)
	default:
		t.Skip(err)
	}
}

// requireImage returns an error unless the engine already has the image. It pulls nothing.
func requireImage(ctx context.Context, ref string) error {
	return withEngine(ctx, func(e *testcontainers.DockerClient) error {
		_, err := e.ImageInspect(ctx, ref)
		if errdefs.IsNotFound(err) {
			return fmt.Errorf("the container engine has no image %s; create it with: make images", ref)
		}
		return err
	})
}

// Answers finds the engine and asks it. The error is an [ErrNoEngine], with what to do.
func Answers(ctx context.Context) error {
	prepareEnvironment()
	err := found()
	if err == nil {
		err = ask(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w: %w; %s; or name a running server with -config", ErrNoEngine, err, engine.Remedy)
	}
	return nil
}

// found looks for the engine, once, and names it to testcontainers, which knows fewer places.
var found = sync.OnceValue(func() error {
	host, err := engine.Host(context.Background())
	if err != nil {
		return err
	}
	return os.Setenv("DOCKER_HOST", host)
})

func ask(ctx context.Context) error {
	return withEngine(ctx, func(e *testcontainers.DockerClient) error {
		_, err := e.Info(ctx, client.InfoOptions{})
		return err
	})
}
