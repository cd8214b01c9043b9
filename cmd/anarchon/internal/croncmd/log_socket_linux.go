package croncmd

import (
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"
)

// socketRetryDelay is how long a write waits before it tries a full socket again.
const socketRetryDelay = 5 * time.Millisecond

// pollIfSocket returns a writer to w that proceeds as soon as there is room. If w is a socket, as under
// systemd, Linux resumes a blocked write only after three quarters of the buffer have been read, so a
// slow reader would count as stalled.
func pollIfSocket(w io.Writer) io.Writer {
	if f, ok := w.(*os.File); ok {
		if info, err := f.Stat(); err == nil && info.Mode().Type() == fs.ModeSocket {
			return polledSocket{f}
		}
	}
	return w
}

// polledSocket retries a write to a full socket instead of blocking in it.
type polledSocket struct{ file *os.File }

func (s polledSocket) Write(p []byte) (written int, err error) {
	for written < len(p) {
		n, err := syscall.SendmsgN(int(s.file.Fd()), p[written:], nil, nil, syscall.MSG_DONTWAIT)
		switch err {
		case nil:
			written += n
		case syscall.EAGAIN:
			time.Sleep(socketRetryDelay)
		default:
			return written, err
		}
	}
	return written, nil
}
