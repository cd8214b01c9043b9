// Package images resolves the names of server images, and reports those that the container engine
// lacks. It pulls nothing.
package images

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/testcontainers/testcontainers-go"
)

// Variable returns the environment variable that replaces an image.
func Variable(image string) string {
	return "ANARCHON_IMAGE_" + strings.ToUpper(notWord.ReplaceAllString(image, "_"))
}

var notWord = regexp.MustCompile(`[^A-Za-z0-9]`)

// scripts/images.sh gives the image of conformance/images/NAME the reference anarchon/NAME:local.
const (
	localPrefix = "anarchon/"
	localSuffix = ":local"
)

// Reference resolves an image name to the reference that the engine uses.
func Reference(image string) string {
	if override := os.Getenv(Variable(image)); override != "" {
		return override
	}
	if strings.ContainsAny(image, ":/") {
		return image
	}
	return localPrefix + image + localSuffix
}

// IsLocal reports whether ref is a name below anarchon/. Such a name must never be pulled, because
// anyone could publish an image under it in a public registry.
func IsLocal(ref string) bool { return strings.HasPrefix(ref, localPrefix) }

// A MissingError reports images of conformance/images that the engine lacks.
type MissingError struct {
	Names []string // arguments for scripts/images.sh
}

func (e *MissingError) Error() string {
	var refs []string
	for _, name := range e.Names {
		refs = append(refs, localPrefix+name+localSuffix)
	}
	return fmt.Sprintf("the container engine has no image %s; in a clone of anarchon, run: make images IMAGES='%s'",
		strings.Join(refs, " or "), strings.Join(e.Names, " "))
}

// Require returns an error unless the engine has all the images. The error wraps a [MissingError]
// if scripts/images.sh can provide some of them. The caller must have located the engine with
// containers.Answers.
func Require(ctx context.Context, images ...string) error {
	if len(images) == 0 {
		return nil
	}

	engine, err := testcontainers.NewDockerClientWithOpts(ctx)
	if err != nil {
		return err
	}
	defer engine.Close()

	var missing []string
	for _, image := range images {
		_, err := engine.ImageInspect(ctx, Reference(image))
		if errdefs.IsNotFound(err) {
			missing = append(missing, image)
		} else if err != nil {
			return err
		}
	}
	return explain(missing)
}

// explain returns the error for missing images, with the remedies, or nil if there are none.
func explain(missing []string) error {
	var errs []error
	var names []string
	for _, image := range slices.Compact(slices.Sorted(slices.Values(missing))) {
		ref := Reference(image)
		name, hasSuffix := strings.CutSuffix(strings.TrimPrefix(ref, localPrefix), localSuffix)

		switch variable := Variable(image); {
		case os.Getenv(variable) != "":
			errs = append(errs, fmt.Errorf("the container engine has no image %s, which %s names; "+
				"pull or build that image, or unset the variable", ref, variable))
		case IsLocal(ref) && hasSuffix:
			names = append(names, name)
		default:
			errs = append(errs, fmt.Errorf("the container engine has no image %s; "+
				"build that image, because a name below anarchon/ is never pulled", ref))
		}
	}

	if len(names) > 0 {
		errs = append(errs, &MissingError{Names: names})
	}
	return errors.Join(errs...)
}
