package engine

import (
	"context"
	"log"
	"os"
)

type consoleKey struct{}

// WithConsole returns a context with which [Warnf] prints to console. The conformance suite needs
// it, because go test can hide the standard error of a passing run.
func WithConsole(ctx context.Context, console *log.Logger) context.Context {
	return context.WithValue(ctx, consoleKey{}, console)
}

// Warnf prints a warning about the engine's setup, by default to standard error.
func Warnf(ctx context.Context, format string, args ...any) {
	console, ok := ctx.Value(consoleKey{}).(*log.Logger)
	if !ok {
		console = log.New(os.Stderr, "", 0)
	}
	console.Printf("warning: "+format, args...)
}
