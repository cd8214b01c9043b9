// Package preflight checks the images of all containers of a variant before the first one starts, so
// that one command can provide those that are missing.
package preflight

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/containers/images"
)

// RequireImages is like [images.Require] for the containers that a variant starts. specs and config
// come from conformance.yaml, and overrides are the user's options. It returns nil if no engine is
// reachable, which the start of the first container reports.
func RequireImages(ctx context.Context, specs map[string]containers.Spec, config map[string]any, overrides map[string]string) error {
	needed := neededImages(specs, config, overrides)
	if len(needed) == 0 || containers.Answers(ctx) != nil {
		return nil
	}
	return images.Require(ctx, needed...)
}

// neededImages returns the images that containers.Start needs and does not pull, possibly repeated.
func neededImages(specs map[string]containers.Spec, config map[string]any, overrides map[string]string) []string {
	config = maps.Collect(maps.All(config))
	for option, value := range overrides {
		config[option] = value
	}

	// The options refer to a container as ${NAME}, and another container's environment as ${NAME.ip}.
	used := map[string]containers.Spec{}
	var addUsed func(values any, suffix string)
	addUsed = func(values any, suffix string) {
		for name, spec := range specs {
			_, isKnown := used[name]
			if !isKnown && strings.Contains(fmt.Sprint(values), "${"+name+suffix+"}") {
				used[name] = spec
				addUsed(spec.Env, ".ip")
			}
		}
	}
	addUsed(config, "")

	var needed []string
	for _, spec := range used {
		if images.IsLocal(images.Reference(spec.Image)) {
			needed = append(needed, spec.Image)
		}
		if spec.Disk.Preload {
			needed = append(needed, containers.StallImage)
		}
	}
	return needed
}
