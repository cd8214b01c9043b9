//go:build !linux

package croncmd

import "io"

// pollIfSocket returns w, because only Linux needs to poll a socket.
func pollIfSocket(w io.Writer) io.Writer { return w }
