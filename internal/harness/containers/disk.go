package containers

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"strings"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"

	"github.com/anarchon-go/anarchon/internal/harness/containers/images"
)

// Disk describes how to keep a server's writes from reaching its files. Set at most one field. The
// zero value means that the disk cannot be stalled.
//
// The check server/stalled-disk stalls the disk and then kills the server, to find calls that were
// acknowledged too early. It cannot detect a missing fsync. If it reports that the first claim was
// "acknowledged while the disk was stalled", and passes, the stall did not block the server's journal.
type Disk struct {
	// Preload loads a library into the container's processes with LD_PRELOAD. The library blocks
	// writes during a stall. It works for servers that write through a dynamically linked C
	// library, which excludes Go, mmap, io_uring and kernel AIO. The image needs the touch command,
	// and "make images IMAGES=disk-stall" builds the library.
	Preload bool
	// Stall is a command that runs in the container and blocks the server's writes or its
	// background flush. The effect must end when the container is killed and restarted. For a server
	// that is written in Go, [prlimit, --pid=1, --fsize=0] makes the writes fail instead, which
	// detects less.
	Stall []string
}

// None reports whether d defines no way to stall the disk.
func (d Disk) None() bool { return !d.Preload && len(d.Stall) == 0 }

// StallImage is the name, in conformance/images, of the image that holds the library for
// [Disk.Preload].
const StallImage = "disk-stall"

const (
	stallLibrarySource = "/stall.so"                      // in StallImage
	stallLibraryPath   = "/anarchon-disk-stall.so"        // in the server's container
	stallMarker        = "/dev/shm/anarchon-disk-stalled" // the library blocks writes while this file exists
)

// StallDisk blocks the server's writes, as Spec.Disk describes, until the server is killed and
// restarted.
func (c *Container) StallDisk(ctx context.Context) error {
	command := c.spec.Disk.Stall
	switch {
	case c.spec.Disk.Preload:
		command = []string{"touch", stallMarker}
	case len(command) == 0:
		return fmt.Errorf("cannot stall the disk of the container of %s, because Spec.Disk is not set", c.spec.Image)
	}

	_, err := c.Exec(ctx, command...)
	return err
}

// preloadStallLibrary adds the library for Disk.Preload to req, with a file system for its marker.
func preloadStallLibrary(ctx context.Context, req *testcontainers.ContainerRequest) error {
	library, err := readImageFile(ctx, StallImage, stallLibrarySource)
	if err != nil {
		return fmt.Errorf("loading the library that stalls the disk: %w", err)
	}
	req.Files = append(req.Files, testcontainers.ContainerFile{
		ContainerFilePath: stallLibraryPath,
		Reader:            bytes.NewReader(library),
		FileMode:          0o755,
	})

	env := map[string]string{}
	maps.Copy(env, req.Env)
	env["LD_PRELOAD"] = strings.TrimSpace(stallLibraryPath + " " + env["LD_PRELOAD"])
	req.Env = env

	// A restart must remove stallMarker, but the /dev/shm that Podman provides can survive one.
	tmpfs := map[string]string{"/dev/shm": "mode=1777,size=64m"}
	maps.Copy(tmpfs, req.Tmpfs)
	req.Tmpfs = tmpfs
	return nil
}

// readImageFile returns the contents of a file in an image. The engine copies files only from
// containers, so readImageFile creates a container that never starts.
func readImageFile(ctx context.Context, image, path string) (data []byte, err error) {
	ref := images.Reference(image)
	err = withEngine(ctx, func(e *testcontainers.DockerClient) (err error) {
		created, err := e.ContainerCreate(ctx, client.ContainerCreateOptions{Config: &container.Config{Image: ref, Labels: ownLabels()}})
		if err != nil {
			return err
		}
		defer func() {
			_, removeErr := e.ContainerRemove(context.WithoutCancel(ctx), created.ID, client.ContainerRemoveOptions{})
			err = errors.Join(err, removeErr)
		}()

		copied, err := e.CopyFromContainer(ctx, created.ID, client.CopyFromContainerOptions{SourcePath: path})
		if err != nil {
			return err
		}
		defer copied.Content.Close()

		archive := tar.NewReader(copied.Content)
		if _, err := archive.Next(); err != nil {
			return err
		}
		data, err = io.ReadAll(archive)
		return err
	})
	return data, err
}
