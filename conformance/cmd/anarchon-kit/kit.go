package main

import (
	"errors"
	"io"
	"log"
	"sync/atomic"

	containerlog "github.com/testcontainers/testcontainers-go/log"

	"github.com/anarchon-go/anarchon/conformance/internal/subject"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/cli/screen"
)

// asUsageError turns the error for an unknown variant into a usage error.
func asUsageError(err error) error {
	if _, ok := errors.AsType[*subject.ChoiceError](err); ok {
		return cli.Usage(err)
	}
	return err
}

// warningLog prints the warnings of the suite, and records for the verdict that there were any.
type warningLog struct {
	to     io.Writer
	hasAny atomic.Bool
}

// watchWarnings returns a console whose warnings go to s. It also silences the container library for a
// short report.
func watchWarnings(s *screen.Screen) (*log.Logger, *warningLog) {
	if s.IsShort() {
		containerlog.SetDefault(containerlog.NewNoopLogger()) // it prints ten lines about the engine
	}

	w := &warningLog{to: s.Err}
	return log.New(w, "", 0), w
}

func (w *warningLog) Write(b []byte) (int, error) {
	w.hasAny.Store(true)
	return w.to.Write(b)
}
