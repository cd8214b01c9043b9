package wire

import (
	"cmp"
	"errors"
	"fmt"
	"unicode/utf8"

	"github.com/anarchon-go/anarchon/core/store"
	pb "github.com/anarchon-go/anarchon/storekit/internal/storev1"
)

// Error encodes an error with its class. An error of no class, or of several that
// contradict each other, is unknown: the safe reading.
func Error(err error) *pb.Error {
	p := &pb.Error{Class: classOf(err), Message: Text(err.Error())}
	if invalid, ok := errors.AsType[*store.InvalidError](err); ok && p.Class == pb.ErrorClass_ERROR_CLASS_INVALID {
		p.Field, p.Value, p.Rule = Text(invalid.Field), Text(invalid.Value), Text(invalid.Rule)
	}
	return p
}

func classOf(err error) pb.ErrorClass {
	switch {
	case errors.Is(err, store.ErrUnknown), errors.Is(err, store.ErrInvalid) && errors.Is(err, store.ErrNotApplied):
		return pb.ErrorClass_ERROR_CLASS_UNKNOWN
	case errors.Is(err, store.ErrUnsupported):
		return pb.ErrorClass_ERROR_CLASS_UNSUPPORTED
	case errors.Is(err, store.ErrStoreFormat):
		return pb.ErrorClass_ERROR_CLASS_STORE_FORMAT
	case errors.Is(err, store.ErrInvalid):
		return pb.ErrorClass_ERROR_CLASS_INVALID
	case errors.Is(err, store.ErrNotApplied):
		return pb.ErrorClass_ERROR_CLASS_NOT_APPLIED
	}
	return pb.ErrorClass_ERROR_CLASS_UNKNOWN
}

// Saying returns an error with these words and no others, in which package errors finds the
// causes.
func Saying(words string, causes ...error) error { return &saying{words, causes} }

type saying struct {
	words  string
	causes []error
}

func (e *saying) Error() string   { return e.words }
func (e *saying) Unwrap() []error { return e.causes }

var classes = map[pb.ErrorClass]error{
	pb.ErrorClass_ERROR_CLASS_INVALID:      store.ErrInvalid,
	pb.ErrorClass_ERROR_CLASS_NOT_APPLIED:  store.ErrNotApplied,
	pb.ErrorClass_ERROR_CLASS_UNSUPPORTED:  store.ErrUnsupported,
	pb.ErrorClass_ERROR_CLASS_STORE_FORMAT: store.ErrStoreFormat,
}

// ToError decodes an error. errors.Is finds its class again, and errors.As the
// [store.InvalidError] if a field was named. scrub is applied to all its text, and
// what is too long for a message is cut.
func ToError(p *pb.Error, scrubbed func(string) string) error {
	scrub := func(s string) string { return CutMessage(scrubbed(s)) }
	if p.GetClass() == pb.ErrorClass_ERROR_CLASS_INVALID && p.GetField() != "" {
		invalid := &store.InvalidError{Field: scrub(p.GetField()), Value: scrub(p.GetValue()), Rule: scrub(p.GetRule())}
		if message := scrub(p.GetMessage()); message != invalid.Error() && message != "" {
			return Saying(message, invalid) // the backend said more than the field
		}
		return invalid
	}
	class := cmp.Or(classes[p.GetClass()], store.ErrUnknown)
	return Saying(cmp.Or(scrub(p.GetMessage()), class.Error()), class)
}

// maxMessage bounds the text of an error, in bytes: it goes into logs, events and
// the memory of whoever keeps the error.
const maxMessage = 8 << 10

// CutMessage shortens a peer's text for an error.
func CutMessage(s string) string {
	if len(s) <= maxMessage {
		return s
	}
	return fmt.Sprintf("%s (%d bytes)", Clip(s, maxMessage), len(s))
}

// Clip shortens a text to so many bytes, at a character boundary.
func Clip(s string, most int) string {
	if len(s) <= most {
		return s
	}
	for most > 0 && !utf8.RuneStart(s[most]) {
		most--
	}
	return s[:most] + "…"
}
