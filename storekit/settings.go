package storekit

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// settings are options as a plugin gets them.
type settings struct {
	values json.RawMessage   // option to value, with the contents of files in place of their names
	files  map[string]string // option to the absolute path of the file that its value is from
}

// readSettings reads options as the user wrote them, [Plugin].Config.
func readSettings(config map[string]any) (settings, error) {
	values, files := make(map[string]any, len(config)), map[string]string{}
	var faults []error
	for name, v := range config {
		switch v := v.(type) {
		case time.Duration:
			values[name] = v.String()
		case string:
			s, file, err := resolveFile(v)
			if err != nil {
				faults = append(faults, fmt.Errorf("option %q: %w", name, err))
				continue
			}
			values[name] = s
			if file != "" {
				files[name] = file
			}
		default:
			values[name] = v
		}
	}
	if len(faults) > 0 {
		return settings{}, openError(fmt.Errorf("%w: %w", store.ErrInvalid, errors.Join(faults...)))
	}
	raw, err := json.Marshal(values)
	if err != nil {
		// The encoder's error is not passed on: it may quote a value.
		return settings{}, errors.New("the configuration has a value that JSON can't hold; use strings, numbers, booleans, durations and lists of strings")
	}
	return settings{raw, files}, nil
}

// current are the settings with what their files hold by now. A file that can't be read
// changes nothing: a service may give up the right to, or the file, once it has started.
func (s settings) current() settings {
	var values map[string]json.RawMessage
	if len(s.files) == 0 || json.Unmarshal(s.values, &values) != nil {
		return s
	}
	for name, file := range s.files {
		if v, err := readValue(file); err == nil {
			values[name], _ = json.Marshal(v) // a string can't fail
		}
	}
	s.values, _ = json.Marshal(values)
	return s
}

// maxFileValue bounds a value that is read from a file.
const maxFileValue = 1 << 20

// resolveFile returns the contents of the file and its absolute path if s is "@FILE",
// and s otherwise.
func resolveFile(s string) (value, file string, err error) {
	name, ok := strings.CutPrefix(s, "@")
	if !ok {
		return s, "", nil
	}
	if strings.HasPrefix(name, "@") {
		return name, "", nil
	}
	if name == "" {
		return "", "", errors.New("\"@\" names no file; write \"@FILE\", or \"@@\" for a plain \"@\"")
	}
	if file, err = filepath.Abs(name); err == nil {
		value, err = readValue(file)
	}
	return value, file, err
}

// readValue reads an option's value from a file.
func readValue(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", fmt.Errorf("the file of its value: %w", err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxFileValue+1))
	if err != nil {
		return "", fmt.Errorf("the file of its value: %w", err)
	}
	if len(b) > maxFileValue {
		return "", fmt.Errorf("the file of its value, %s, is longer than %d bytes", name, maxFileValue)
	}
	return strings.TrimSuffix(strings.TrimSuffix(string(b), "\n"), "\r"), nil
}
