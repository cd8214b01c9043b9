package storekit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"

	"github.com/anarchon-go/anarchon/internal/base/wait"
	"github.com/anarchon-go/anarchon/storekit/internal/process"
)

// handshakeError explains a failed handshake from the plugin's output and exit status.
func (g *generation) handshakeError(ctx context.Context, line string, err error) error {
	if failed, ok := errors.AsType[*os.PathError](err); ok {
		return execError(failed)
	}

	served, hasHandshake := servedVersion(line)
	if hasHandshake && served != ProtocolVersion {
		return fmt.Errorf("the plugin serves version %d of the plugin protocol, but this program requires version %d: "+
			"use a plugin and a program of the same anarchon major version", served, ProtocolVersion)
	}

	if ctx.Err() != nil {
		if hasHandshake {
			return g.withLastOutput(fmt.Errorf("no time was left after the handshake (%w)", context.Cause(ctx)))
		}
		if g.embedded {
			return g.withLastOutput(fmt.Errorf("no handshake in time (%w): %s", context.Cause(ctx), embeddedRemedy))
		}

		text := "printed nothing to stdout"
		if line != "" {
			text = fmt.Sprintf("printed %q to stdout", clip(line))
		}
		return g.withLastOutput(fmt.Errorf("no handshake in time (%w); the process is running and %s: "+
			"is it an anarchon plugin, built for this system?", context.Cause(ctx), text))
	}

	if errors.Is(err, process.ErrNotUnixSocket) {
		return err
	}
	switch {
	case g.embedded:
		if g.waitEnded() {
			err = fmt.Errorf("the process ended before the handshake (%s)", g.proc.Exit().Status)
		}
		err = fmt.Errorf("%w: %s", err, embeddedRemedy)
	case line != "":
		err = fmt.Errorf("the process printed %q to stdout instead of the handshake: "+
			"it is not an anarchon plugin, or it prints before it calls storekit.Serve", clip(line))
	case wait.ClosedWithin(process.OutputGrace, g.proc.Done()):
		err = fmt.Errorf("the process ended before the handshake (%s): is it an anarchon plugin?", g.proc.Exit().Status)
	}
	return g.withLastOutput(err)
}

// embeddedRemedy is the remedy for a failed start of an embedded plugin.
const embeddedRemedy = "this program is started a second time to be the plugin, so package initialization runs there too; " +
	"if it starts a goroutine, binds a port, creates a file, blocks or exits, use Plugin.InProcess; " +
	"a program that does not import its plugin must call storekit.Embed first thing in main"

func (g *generation) withLastOutput(err error) error {
	if output := g.log.LastOutput(); output != "" {
		return fmt.Errorf("%w; its last output:\n\t%s", err, output)
	}
	return err
}

func execError(err *os.PathError) error {
	switch {
	case errors.Is(err, syscall.ENOEXEC):
		return fmt.Errorf("%w: the file is not an executable for this system, or is a script without a \"#!\" line", err)
	case errors.Is(err, os.ErrNotExist) && checkExecutable(err.Path) == nil: // a deploy may have deleted the file itself
		return fmt.Errorf("%w: the interpreter or the dynamic loader that the file names is missing", err)
	case errors.Is(err, os.ErrPermission):
		return fmt.Errorf("%w: the file, or one of its directories, can't be executed by this user, or the file system is mounted noexec", err)
	}
	return err
}

// Indexes of the fields of go-plugin's handshake line, which has the form
// CORE-VERSION|VERSION|NETWORK|ADDRESS|PROTOCOL|CERTIFICATE. The fields after ADDRESS are optional.
const (
	handshakeVersion     = 1
	handshakeAddress     = 3
	handshakeCertificate = 5
)

// servedVersion reads the plugin's protocol version from a handshake line.
func servedVersion(line string) (int, bool) {
	fields := strings.Split(line, "|")
	if len(fields) <= handshakeAddress {
		return 0, false
	}
	v, err := strconv.Atoi(fields[handshakeVersion])
	return v, err == nil
}

// offersTLS reports whether a handshake line has a certificate.
func offersTLS(line string) bool {
	fields := strings.Split(line, "|")
	return len(fields) > handshakeCertificate && fields[handshakeCertificate] != ""
}
