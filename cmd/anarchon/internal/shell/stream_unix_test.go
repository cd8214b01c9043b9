//go:build linux || darwin

package shell

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

func TestFailureKeepsItsCauseWhileTheLogIsStalled(t *testing.T) {
	f := newFixture(t)
	reader, writer := io.Pipe()
	f.runner.log = slog.New(slog.NewTextHandler(writer, nil))
	f.runner.linger = time.Millisecond

	// The command continues when the first byte of its first line has been read from the log.
	wait := f.background(func() error {
		return f.runner.Run(t.Context(), Command{Env: f.env(), Script: `echo first >&2
			until [ -e "$DIR/stalled" ]; do sleep 0.01; done; echo the-cause >&2; exit 1`})
	})
	if _, err := reader.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(f.dir, "stalled"), nil, 0o600); err != nil {
		t.Fatal(err)
	}

	if err := wait(); err == nil || !strings.HasSuffix(err.Error(), "first\nthe-cause") {
		t.Errorf("got %v, want an error that ends with both lines", err)
	}

	log := bufio.NewScanner(reader)
	log.Scan()
	if !log.Scan() || !strings.HasSuffix(log.Text(), "line=the-cause") {
		t.Errorf("the log resumed with %q, want the second line", log.Text())
	}
}

// On a busy host, the goroutine that waits for the pipe may not run before the error is built.
func TestEndIncludesWhatWaitingReaderHasNotRead(t *testing.T) {
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()

	stream := &streamReader{pipe: reader}
	logged := make(chan []byte)
	go func() {
		all, _ := io.ReadAll(stream)
		logged <- all
	}()

	var written string
	for i := range 200 {
		runtime.Gosched()
		line := fmt.Sprint("cause", i)
		writer.WriteString(line)
		written += line
		if end := stream.end(); !strings.HasSuffix(end, line) {
			t.Errorf("the stream ends in %q, want %q", end[max(0, len(end)-20):], line)
			break
		}
	}

	writer.Close()
	if all := string(<-logged); all != written {
		t.Errorf("the log received %q, want %q", all, written)
	}
}
