package containers

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/testcontainers/testcontainers-go"
)

// loggingContainer is a container that has only a log.
type loggingContainer struct {
	testcontainers.Container
	log string
}

func (c loggingContainer) Logs(context.Context) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader(c.log)), nil
}

func TestLogTailEndsWithTheLastLine(t *testing.T) {
	const lastLine = "no space left on device\n"
	c := loggingContainer{log: strings.Repeat("starting\n", 100_000) + lastLine}

	if got := logTail(c); !strings.HasSuffix(got, lastLine) {
		t.Errorf("logTail = %q, want it to end with %q", got, lastLine)
	}
}
