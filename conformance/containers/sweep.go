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

	"github.com/anarchon-go/anarchon/internal/sigstop"
)

// Labels of our containers.
const (
	label      = "com.github.anarchon-go.anarchon.conformance"
	ownerLabel = label + ".owner" // the process id of who started it
	placeLabel = label + ".place" // where that process id means that process
)

func ownLabels() map[string]string {
	return map[string]string{label: "true", ownerLabel: strconv.Itoa(os.Getpid()), placeLabel: place()}
}

// place names the process ids that this process sees: others may share the engine from a
// container or from another machine, and theirs say nothing here.
var place = sync.OnceValue(func() string {
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	namespace, err := os.Readlink("/proc/self/ns/pid")
	if err != nil { // no Linux: only the machine can differ
		namespace, _ = os.Hostname()
	}
	return strings.TrimSpace(string(boot)) + " " + namespace
})

// longestRun is after which time a container is left over, whoever started it.
const longestRun = 7 * 24 * time.Hour

// leftOver tells from a container's labels if whoever started it is gone.
func leftOver(labels map[string]string, age time.Duration) bool {
	if labels[placeLabel] != place() {
		return age > longestRun
	}
	owner, err := strconv.Atoi(labels[ownerLabel])
	return err != nil || !sigstop.Alive(owner)
}

var firstSweep sync.Once

// sweepOnce removes what dead owners left behind. It does what it
// can: what is left is found again by the next run.
func sweepOnce(ctx context.Context) {
	firstSweep.Do(func() { _ = Sweep(ctx) })
}

// Sweep removes the containers and networks whose owners are gone. Several processes may do
// that at once.
func Sweep(ctx context.Context) error {
	prepareEnvironment()
	ours := client.Filters{}.Add("label", label+"=true")
	return withEngine(ctx, func(e *testcontainers.DockerClient) error {
		found, err := e.ContainerList(ctx, client.ContainerListOptions{All: true, Filters: ours})
		for _, c := range found.Items {
			if err == nil && leftOver(c.Labels, time.Since(time.Unix(c.Created, 0))) {
				err = swept(e.ContainerRemove(ctx, c.ID, client.ContainerRemoveOptions{Force: true, RemoveVolumes: true}))
			}
		}
		if err != nil {
			return err
		}
		networks, err := e.NetworkList(ctx, client.NetworkListOptions{Filters: ours})
		for _, n := range networks.Items {
			if err == nil && leftOver(n.Labels, time.Since(n.Created)) {
				err = swept(e.NetworkRemove(ctx, n.ID, client.NetworkRemoveOptions{}))
			}
		}
		return err
	})
}

// swept is the error of a removal, unless another sweep was first, or is at it.
func swept[R any](_ R, err error) error {
	if errdefs.IsNotFound(err) || errdefs.IsConflict(err) {
		return nil
	}
	return err
}
