package engine

import "context"

// Volume keeps a directory of a container in a directory of the engine's host. If HostDir has no
// files when the container is created, the engine copies the image's files at Target into it.
type Volume struct {
	HostDir string // an absolute path on the engine's host
	Target  string // an absolute path in the container
}

type volumesKey struct{}

// WithVolumes returns a context with which containers.Start mounts the volumes. They are not part of
// containers.Spec, because that type is public and only this project's tests need them.
func WithVolumes(ctx context.Context, volumes ...Volume) context.Context {
	return context.WithValue(ctx, volumesKey{}, volumes)
}

// Volumes returns the volumes that [WithVolumes] added to ctx.
func Volumes(ctx context.Context) []Volume {
	volumes, _ := ctx.Value(volumesKey{}).([]Volume)
	return volumes
}
