package storeurl

import (
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

// MaxFileSize bounds the size of a file that is given as @FILE, in bytes.
const MaxFileSize = 1 << 20

// descriptorPath matches the names of a process's own descriptors, which mean other files in a
// plugin. A symlink to one of these names is not recognized.
var descriptorPath = regexp.MustCompile(`^/(dev/stdin$|dev/fd/|proc/self/fd/)`)

// ReadFile returns the text of a file that is given as @FILE, without its final line break. what
// names the contents in errors. canReadAgain is false for a pipe or a descriptor, whose name must
// not be passed on to a plugin.
func ReadFile(name, what string) (text string, canReadAgain bool, err error) {
	f, err := os.Open(name)
	if err != nil {
		return "", false, fmt.Errorf("cannot read the %s from its file: %w", what, err)
	}
	defer f.Close()

	content, err := io.ReadAll(io.LimitReader(textutil.NewReader(f), MaxFileSize+1))
	if err != nil {
		return "", false, fmt.Errorf("cannot read the %s from its file: %w", what, err)
	}
	if len(content) > MaxFileSize {
		return "", false, fmt.Errorf("file %s is longer than %d bytes; it must contain only the %s", name, MaxFileSize, what)
	}

	info, err := f.Stat()
	isRegular := err == nil && info.Mode().IsRegular()
	text = strings.TrimSuffix(strings.TrimSuffix(string(content), "\n"), "\r")
	return text, isRegular && !descriptorPath.MatchString(name), nil
}
