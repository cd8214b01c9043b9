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
var ErrNoEngine = errors.New("cannot run the server in a container")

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

// Answers finds the engine and asks it. The error is an [ErrNoEngine], with what to do.
func Answers(ctx context.Context) error {
	prepareEnvironment()
	err := found()
	if err == nil {
		err = ask(ctx)
	}
	if err != nil {
		return fmt.Errorf("%w: %w; run make setup in the anarchon repository, %s; to use a running server instead, pass -config", ErrNoEngine, err, engine.Remedy)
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
