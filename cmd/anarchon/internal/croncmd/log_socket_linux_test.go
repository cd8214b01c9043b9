package croncmd

import (
	"io"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestSlowLogReaderOfASocketLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
		if err != nil {
			t.Fatal(err)
		}
		reader := os.NewFile(uintptr(fds[0]), "reader")
		writer := os.NewFile(uintptr(fds[1]), "writer")
		defer reader.Close()

		written := make(chan string, 1)
		go func() {
			defer writer.Close()
			w := newLogWriter(writer, loggerFormats["text"])
			written <- writeLines(w, 200)
			w.flush(distantFuture)
		}()

		var got []byte
		for buffer := make([]byte, maxLogWrite); err == nil; time.Sleep(time.Second) {
			var n int
			n, err = reader.Read(buffer)
			got = append(got, buffer[:n]...)
		}

		if want := <-written; err != io.EOF || string(got) != want {
			t.Errorf("the reader received %d bytes and %v, want the %d that were written", len(got), err, len(want))
		}
	})
}
