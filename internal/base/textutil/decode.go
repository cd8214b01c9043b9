package textutil

import (
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns the text of a user's file as UTF-8, without a byte order mark. Windows PowerShell
// writes UTF-16. Apply a size limit to the result and not to r, or it could cut the text unnoticed.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}
