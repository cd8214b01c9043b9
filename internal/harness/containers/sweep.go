package containers

import (
	"context"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"

	"github.com/anarchon-go/anarchon/internal/harness/sigstop"
)

// Labels on the containers and networks that this package creates.
const (
	label      = "com.github.anarchon-go.anarchon.conformance"
	ownerLabel = label + ".owner" // id of the process that created the resource
	scopeLabel = label + ".place" // the PID namespace of that process id; see pidScope
)

func ownLabels() map[string]string {
	return map[string]string{label: "true", ownerLabel: strconv.Itoa(os.Getpid()), scopeLabel: pidScope()}
}

// pidScope identifies this process's machine and PID namespace. Processes in other containers or on
// other machines may share the engine, and their process ids cannot be checked from here.
var pidScope = sync.OnceValue(func() string {
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	namespace, err := os.Readlink("/proc/self/ns/pid")
	if err != nil { // not Linux: there are no PID namespaces, so identify the machine
		namespace, _ = os.Hostname()
	}
	return strings.TrimSpace(string(boot)) + " " + namespace
})

// maxForeignAge is the age at which a resource from another PID namespace counts as abandoned.
const maxForeignAge = 7 * 24 * time.Hour

// isAbandoned reports, from a resource's labels and age, whether the process that created it has
// exited.
func isAbandoned(labels map[string]string, age time.Duration) bool {
	if labels[scopeLabel] != pidScope() {
		return age > maxForeignAge
	}
	owner, err := strconv.Atoi(labels[ownerLabel])
	return err != nil || !sigstop.Alive(owner)
}

var firstSweep sync.Once

// sweepOnce runs Sweep on its first call. It ignores errors, because the next run sweeps again.
func sweepOnce(ctx context.Context) {
	firstSweep.Do(func() { _ = Sweep(ctx) })
}

// Sweep removes the containers and networks whose owner processes have exited. Several processes
// may sweep concurrently.
func Sweep(ctx context.Context) error {
	prepareEnvironment()
	ours := client.Filters{}.Add("label", label+"=true")
	return withEngine(ctx, func(e *testcontainers.DockerClient) error {
		found, err := e.ContainerList(ctx, client.ContainerListOptions{All: true, Filters: ours})
		if err != nil {
			return err
		}
		for _, c := range found.Items {
			if !isAbandoned(c.Labels, time.Since(time.Unix(c.Created, 0))) {
				continue
			}
			options := client.ContainerRemoveOptions{Force: true, RemoveVolumes: true}
			if err := ignoreAlreadyRemoved(e.ContainerRemove(ctx, c.ID, options)); err != nil {
				return err
			}
		}

		networks, err := e.NetworkList(ctx, client.NetworkListOptions{Filters: ours})
		if err != nil {
			return err
		}
		for _, n := range networks.Items {
			if !isAbandoned(n.Labels, time.Since(n.Created)) {
				continue
			}
			if err := ignoreAlreadyRemoved(e.NetworkRemove(ctx, n.ID, client.NetworkRemoveOptions{})); err != nil {
				return err
			}
		}
		return nil
	})
}

// ignoreAlreadyRemoved returns the error of a removal, or nil if another sweep has removed the
// resource or is removing it.
func ignoreAlreadyRemoved[R any](_ R, err error) error {
	if errdefs.IsNotFound(err) || errdefs.IsConflict(err) {
		return nil
	}
	return err
}
