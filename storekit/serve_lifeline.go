//go:build unix || windows

package storekit

import (
	"log/slog"
	"os"
	"strconv"
	"syscall"

	"github.com/anarchon-go/anarchon/storekit/internal/process"
	"github.com/anarchon-go/anarchon/storekit/internal/server"
)

var ignoredSignals = []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE}

// watchLifeline makes this process exit when its host does, and reports whether there is a lifeline
// to watch. The lifeline is a pipe whose write end the host holds but never writes to. The kernel
// closes it when the host ends, even by SIGKILL.
func watchLifeline(s *server.Server, logger *slog.Logger) bool {
	fd, err := strconv.Atoi(os.Getenv(process.EnvLifeline))
	if err != nil || fd < 3 { // 0 to 2 are the standard streams
		logger.Warn("the host passed no lifeline pipe: this plugin will not notice if the host dies", "variable", process.EnvLifeline)
		return false
	}

	syscall.CloseOnExec(process.Descriptor(fd)) // the plugin's children must not inherit it
	pipe := os.NewFile(uintptr(fd), "lifeline")
	if _, err := pipe.Stat(); err != nil {
		logger.Warn("the lifeline is not an open file descriptor", "variable", process.EnvLifeline, "error", err)
		return false
	}

	go func() {
		buf := make([]byte, 64)
		for {
			if _, err := pipe.Read(buf); err != nil {
				break
			}
		}

		s.StopBounded()
		process.RemoveOwnSocketDir()
		os.Exit(0)
	}()
	return true
}
