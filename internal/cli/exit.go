package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// Exit codes of every command. Code 2 means that the invocation must be corrected, whatever the
// state of the store.
const (
	ExitOK       = 0
	ExitFailed   = 1 // a check or the command failed
	ExitUsage    = 2 // a flag, argument, named file or plugin option is missing or invalid
	ExitNoResult = 3 // doctor, certify and runs -check only: no result, for example because the store was unreachable
)

// usageError is an error in the command line.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// Usage marks err as an error in the command line.
func Usage(err error) error { return usageError{err} }

// Usagef formats an error in the command line.
func Usagef(format string, args ...any) error { return Usage(fmt.Errorf(format, args...)) }

// NoResultError wraps an error that prevented a command from checking a store.
type NoResultError struct{ Err error }

func (e NoResultError) Error() string { return e.Err.Error() }
func (e NoResultError) Unwrap() error { return e.Err }

// ExitCode returns the exit code for a command that returned err.
func ExitCode(err error) int {
	switch {
	case err == nil:
		return ExitOK
	case errors.As(err, new(usageError)),
		errors.Is(err, store.ErrInvalid), // the plugin rejected its options
		strings.HasPrefix(err.Error(), "unknown command"):
		return ExitUsage
	case errors.As(err, new(NoResultError)):
		return ExitNoResult
	}
	return ExitFailed
}
