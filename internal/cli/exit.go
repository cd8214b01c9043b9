package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/anarchon-go/anarchon/core/store"
)

// Exit codes of every command. What tells 1 from 2 is who must act: a script that gets 2
// has to be corrected, whatever the store says.
const (
	ExitOK     = 0
	ExitFailed = 1 // the answer is no, or the command failed
	ExitUsage  = 2 // a flag, an argument, a file that is named, or an option of the plugin is missing or wrong
	ExitSilent = 3 // doctor and certify only: no answer; the store was not reached, say
)

// usageError is a fault of the command line.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

// Usage marks an error as a fault of the command line.
func Usage(err error) error { return usageError{err} }

// Usagef makes a fault of the command line.
func Usagef(format string, args ...any) error { return Usage(fmt.Errorf(format, args...)) }

// Silent is why a command that judges a store can't.
type Silent struct{ Err error }

func (e Silent) Error() string { return e.Err.Error() }
func (e Silent) Unwrap() error { return e.Err }

// ExitCode is that of a command that ended with err.
func ExitCode(err error) int {
	switch {
	case err == nil:
		return ExitOK
	case errors.As(err, new(usageError)),
		errors.Is(err, store.ErrInvalid), // the plugin's word for its options
		strings.HasPrefix(err.Error(), "unknown command"):
		return ExitUsage
	case errors.As(err, new(Silent)):
		return ExitSilent
	}
	return ExitFailed
}
