package textutil

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"unicode/utf16"
)

var errNotUTF16 = errors.New("the text starts with the byte order mark of UTF-16, but is not UTF-16; save it as UTF-8")

// Decode returns the text of a file without its byte order mark. It converts UTF-16, which the >
// operator of Windows PowerShell writes, to UTF-8. Content without a mark is returned unchanged.
// The error never quotes the content, which may be a secret.
func Decode(content []byte) (string, error) {
	if rest, ok := bytes.CutPrefix(content, []byte{0xff, 0xfe}); ok {
		return decodeUTF16(rest, binary.LittleEndian)
	}
	if rest, ok := bytes.CutPrefix(content, []byte{0xfe, 0xff}); ok {
		return decodeUTF16(rest, binary.BigEndian)
	}
	return string(bytes.TrimPrefix(content, []byte("\ufeff"))), nil
}

func decodeUTF16(content []byte, order binary.ByteOrder) (string, error) {
	if len(content)%2 != 0 {
		return "", errNotUTF16
	}

	units := make([]uint16, len(content)/2)
	for i := range units {
		units[i] = order.Uint16(content[2*i:])
	}

	// The mark of little-endian UTF-32 reads as that of UTF-16, followed by NUL.
	if slices.Contains(units, 0) {
		return "", errNotUTF16
	}
	return string(utf16.Decode(units)), nil
}
