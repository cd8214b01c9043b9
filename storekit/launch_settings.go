package storekit

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/storeurl"
	"github.com/anarchon-go/anarchon/storekit/internal/pluginlog"
)

// settings are option values in the form in which they are sent to a plugin.
type settings struct {
	values json.RawMessage   // JSON object of options, with each "@FILE" replaced by the file's contents
	files  map[string]string // option name to absolute path, for each "@FILE" that can be read again
}

// readSettings converts [Plugin].Config to settings and reads the "@FILE" values.
func readSettings(config map[string]any) (settings, error) {
	values := make(map[string]any, len(config))
	files := map[string]string{}
	var errs []error
	for name, v := range config {
		switch v := v.(type) {
		case time.Duration:
			values[name] = v.String()
		case string:
			s, file, err := storeurl.ReadOption(name, v)
			if err != nil {
				errs = append(errs, fmt.Errorf("option %q: %w", name, err))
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

	if len(errs) > 0 {
		return settings{}, openError(fmt.Errorf("%w: %w", store.ErrInvalid, errors.Join(errs...)))
	}

	raw, err := json.Marshal(values)
	if err != nil {
		// The encoder's error is not passed on: it may quote a value.
		return settings{}, errors.New("the configuration has a value that cannot be encoded as JSON; " +
			"use strings, numbers, booleans, durations and lists of strings")
	}
	return settings{values: raw, files: files}, nil
}

// withCurrentFiles returns s with its files read again.
func (s settings) withCurrentFiles(last *lastValues) settings {
	for name, file := range s.files {
		if v, ok := last.read(file); ok {
			s = s.withString(name, v)
		}
	}
	return s
}

// options returns the values by the option's name, in a new map.
func (s settings) options() map[string]json.RawMessage {
	options := map[string]json.RawMessage{}
	_ = json.Unmarshal(s.values, &options) // readSettings has encoded an object
	return options
}

// withString returns s with the option name set to value.
func (s settings) withString(name, value string) settings {
	options := s.options()
	options[name], _ = json.Marshal(value) // a string can't fail
	s.values, _ = json.Marshal(options)
	return s
}

// rereadValue reads an option's file again. After an error, the caller keeps the value that it has,
// because a service may drop privileges or delete the file after it has started. A blank file is an
// error too: a failed "render > file" leaves one, and an empty URL can select a driver's default server.
func rereadValue(file string) (string, error) {
	value, _, err := storeurl.ReadFile(file, "value")
	if err != nil {
		return "", err
	}
	if strings.TrimSpace(value) == "" {
		return "", fmt.Errorf("file %s is blank", file)
	}
	if err := storeurl.CheckPasswords(value, ""); err != nil {
		return "", err
	}
	return value, nil
}

// addSecrets registers the values of the secret options in config.
func addSecrets(s *pluginlog.Scrubber, schema []Option, config settings) {
	given := config.options()

	var secrets, files []string
	for _, o := range schema {
		if !o.Secret || given[o.Name] == nil {
			continue
		}
		if path, ok := config.files[o.Name]; ok {
			files = append(files, path)
		}

		v, err := o.parseValue(given[o.Name])
		if err != nil {
			v = strings.Trim(string(given[o.Name]), `"`)
		}
		switch v := v.(type) {
		case string:
			secrets = append(secrets, v)
		case []string:
			secrets = append(secrets, v...)
		}
	}

	s.Register(secrets, files, rereadValue)
}
