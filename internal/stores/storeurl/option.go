package storeurl

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

// ReadOption returns the text that a plugin receives for a string option: the contents of the file
// if value is "@FILE", "@TEXT" if value is "@@TEXT", and otherwise value. file is the absolute path
// of a file that can be read again, or "". Errors omit a file name that may be a password.
func ReadOption(option, value string) (text, file string, err error) {
	name, ok := strings.CutPrefix(value, "@")
	if !ok || strings.HasPrefix(name, "@") {
		return name, "", nil
	}
	if name == "" {
		return "", "", errors.New(`"@" names no file; write "@FILE", or "@@" for a plain "@"`)
	}

	file, err = filepath.Abs(name)
	if err != nil {
		return "", "", err
	}

	text, canReadAgain, err := ReadFile(file, "value")
	if err != nil {
		return "", "", hideFileName(option, value, err)
	}
	if !canReadAgain {
		file = ""
	}
	return text, file, nil
}

// Literal returns the value for which [ReadOption] returns text and reads no file.
func Literal(text string) string {
	if strings.HasPrefix(text, "@") {
		return "@" + text
	}
	return text
}

var (
	// passwordOption matches the names of options that hold a password. Files are read before the
	// plugin reports which of its options are secret.
	passwordOption = regexp.MustCompile(`(?i)pass|pwd|token|secret|key$`)
	// firstDirectory matches a path up to the end of the first directory that has a name.
	firstDirectory = regexp.MustCompile(`^(?:[A-Za-z]:)?[./\\]*[^./\\][^/\\]*[/\\]`)
)

// hideFileName removes the file's name from err, an error of ReadFile, if the option's value may
// be a password that begins with "@". It keeps a name that exists, or whose first directory does.
func hideFileName(option, value string, err error) error {
	name := strings.TrimPrefix(value, "@")
	failed, ok := errors.AsType[*os.PathError](err)
	if !ok || !passwordOption.MatchString(option) {
		return err
	}
	if _, statErr := os.Lstat(cmp.Or(firstDirectory.FindString(name), name)); statErr == nil {
		return err
	}

	hidden := &os.PathError{Op: failed.Op, Path: "[secret]", Err: failed.Err}
	return fmt.Errorf(`a value that begins with "@" names a file: %w; correct the path, or write "@@" for a plain "@"`, hidden)
}
