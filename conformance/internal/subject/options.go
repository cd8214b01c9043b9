package subject

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/internal/stores/storeurl"
)

// readOptions returns the options as the plugin receives them, with each "@FILE" replaced by the
// file's contents.
func readOptions(config map[string]any) (map[string]any, error) {
	options := maps.Clone(config)
	for name, value := range config {
		value, isString := value.(string)
		if !isString {
			continue
		}

		text, _, err := storeurl.ReadOption(name, value)
		if err != nil {
			return nil, fmt.Errorf("option %q: %w", name, err)
		}
		options[name] = text
	}
	return options, nil
}

// replaceInOptions returns a copy of config in whose strings each key of instead is replaced by its
// value. An "@FILE" whose contents have such a key becomes the changed contents.
func replaceInOptions(config map[string]any, instead map[string]string) map[string]any {
	replace := func(text string) string {
		for old, by := range instead {
			text = strings.ReplaceAll(text, old, by)
		}
		return text
	}

	replaced := mapStrings(config, replace).(map[string]any)
	if len(instead) == 0 {
		return replaced
	}

	options, _ := readOptions(config) // opening the plugin reports the error
	for name, value := range options {
		if text, isString := value.(string); isString && replace(text) != text {
			replaced[name] = storeurl.Literal(replace(text))
		}
	}
	return replaced
}

// expandSection expands the placeholders in the "fresh" or "small" options, except the section's own.
// It returns nil if the options refer to a container that was not started, as on a user's server.
func expandSection(options map[string]any, values map[string]string, own string) map[string]any {
	isUnknown := func(name string) bool { return name != own && values[name] == "" }
	if slices.ContainsFunc(placeholders(options), isUnknown) {
		return nil
	}
	return expand(options, values)
}
