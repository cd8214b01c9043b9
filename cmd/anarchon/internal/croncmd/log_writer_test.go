package croncmd

import (
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

var distantFuture = time.Now().AddDate(1, 0, 0)

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// writeLines writes n numbered lines of many lengths, some above maxLogWrite, and returns them.
func writeLines(w io.Writer, n int) string {
	var all strings.Builder
	for i := range n {
		fmt.Fprintf(io.MultiWriter(w, &all), "%d %s\n", i, strings.Repeat("x", i*i%(2*maxLogWrite)))
	}
	return all.String()
}

func TestSlowLogReaderLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got strings.Builder
		w := newLogWriter(writerFunc(func(p []byte) (int, error) {
			time.Sleep(time.Duration(len(p)) * time.Millisecond)
			return got.Write(p)
		}), loggerFormats["text"])
		want := writeLines(w, 300)

		start := time.Now()
		w.logWithoutWaiting("last")
		if took := time.Since(start); took > 0 {
			t.Errorf("logWithoutWaiting waited %v for the full queue", took)
		}
		if w.flush(start.Add(time.Second)) {
			t.Error("flush of the full queue within a second = true, want false")
		}
		if took := time.Since(start); took > time.Second+logStallTimeout {
			t.Errorf("a shutdown waited %v for the full queue", took)
		}

		if !w.flush(distantFuture) {
			t.Fatal("flush with a distant deadline = false, want true")
		}
		if !strings.HasPrefix(got.String(), want) || !strings.HasSuffix(got.String(), "msg=last\n") {
			t.Errorf("the reader received %d bytes, want the %d that were written and the last line", got.Len(), len(want))
		}
	})
}

func TestStalledLogReaderLosesCountedLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lines = 300
		var got strings.Builder
		resume := make(chan struct{})
		w := newLogWriter(writerFunc(func(p []byte) (int, error) {
			<-resume
			return got.Write(p)
		}), loggerFormats["json"])

		start := time.Now()
		written := writeLines(w, lines)
		if w.flush(distantFuture) || time.Since(start) != logStallTimeout {
			t.Errorf("writing and flushing took %v, want a failed flush after %v", time.Since(start), logStallTimeout)
		}

		close(resume)
		synctest.Wait()
		fmt.Fprintln(w, "later")
		w.flush(distantFuture)

		// The log has the lines that were queued, a JSON notice that counts the others, and the later line.
		kept, rest, _ := strings.Cut(got.String(), `{"time"`)
		if len(kept) < maxLogQueue || !strings.HasPrefix(written, kept) {
			t.Errorf("%d bytes precede the notice, want at least the first %d that were written", len(kept), maxLogQueue)
		}
		dropped := lines - strings.Count(kept, "\n")
		if wantEnd := fmt.Sprintf("\"lines\":%d}\nlater\n", dropped); !strings.HasSuffix(rest, wantEnd) {
			t.Errorf("the log continues with %q, want the suffix %q", rest, wantEnd)
		}
	})
}

func TestLogContinuesAfterAFailedWrite(t *testing.T) {
	var got strings.Builder
	w := newLogWriter(writerFunc(func(p []byte) (int, error) {
		if string(p) == "full\n" {
			return 0, syscall.ENOSPC
		}
		return got.Write(p)
	}), loggerFormats["text"])

	for _, line := range []string{"full", "freed"} {
		fmt.Fprintln(w, line)
		w.flush(distantFuture)
	}
	if got.String() != "freed\n" {
		t.Errorf("the log is %q, want the line after the failed one", got.String())
	}
}
