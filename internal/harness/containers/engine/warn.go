package engine

import (
	"log"
	"os"
)

// Warnf prints a warning about the engine's setup to console, or to standard error if console is nil.
// The conformance suite has its own console, because go test can hide the standard error of a passing run.
func Warnf(console *log.Logger, format string, args ...any) {
	if console == nil {
		console = log.New(os.Stderr, "", 0)
	}
	console.Printf("warning: "+format, args...)
}
