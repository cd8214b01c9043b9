package textutil

import (
	"fmt"
	"io"
	"os"
)

// MaxFileSize is the limit of [ReadFile], in bytes.
const MaxFileSize = 32 << 20

// ReadFile returns the text of a file; see [NewReader]. It refuses more than MaxFileSize, because it is
// for a path that a user has given, which may lead to a log or a device by mistake.
func ReadFile(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	content, err := io.ReadAll(io.LimitReader(NewReader(f), MaxFileSize+1))
	if len(content) > MaxFileSize {
		return nil, fmt.Errorf("file %s is larger than the limit of %d MB, so it is probably the wrong file", path, MaxFileSize>>20)
	}
	return content, err
}
