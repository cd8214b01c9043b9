package containers

import "log"

// Spec describes a server to start. Its fields are also the keys of a container in
// conformance.yaml.
type Spec struct {
	// Image is a name of conformance/images, such as "redis-8.8", or a reference,
	// such as "redis:8.8".
	Image string
	// Build is a directory with a Dockerfile. If it is set, an image is built from it and removed
	// with the container, and Image is used only in error messages.
	Build string `yaml:"-"`
	// ReadOnly mounts the root file system read-only.
	ReadOnly bool `yaml:"-"`
	// Command overrides the image's command, for example to set server options.
	Command []string
	// Entrypoint overrides the image's entrypoint, for example with a shell that starts several
	// servers.
	Entrypoint []string
	// Env is the server's environment.
	Env map[string]string
	// Files maps absolute paths to contents that are copied into the container before it starts.
	Files map[string]string
	// Tmpfs maps mount points to tmpfs options, such as "size=16m". These file systems are empty
	// after every start.
	Tmpfs map[string]string
	// Network is the network to join. Nil selects the engine's default network.
	Network *Network `yaml:"-"`
	// Console receives warnings about the engine's setup. Nil selects standard error.
	Console *log.Logger `yaml:"-"`
	// Port is the port that the server listens on, over TCP.
	Port int
	// Ready is text that the server logs when it is ready. Set it if an open port does not imply
	// readiness. The text may come early: the suite's first connection retries for 30 s while the
	// plugin reports the store as unavailable, but other errors, such as a wrong password, fail
	// immediately. After a restart, the plugin must work again within 15 s of the text.
	Ready string
	// Space and Connections describe how to exhaust these resources. The zero value means that it
	// is not possible.
	Space, Connections Shortage
	// Disk describes how to stall the server's disk.
	Disk Disk
	// Clock is a command that sets the server's clock for its next start. The offset in seconds,
	// such as "+3600", is appended as the last argument.
	//
	// If the image shifts the clock with libfaketime, the server's timeouts must still expire, or the
	// check link/vanished fails; conformance/images/postgres-18-clock/Dockerfile has a workaround.
	// libfaketime has no effect on a server that is written in Go. If such a server is linked
	// dynamically, preload conformance/images/redis-8.8-clock/clock.c instead.
	Clock []string
}
