// Package yamlkeys decodes YAML mappings strictly. It reports unknown and duplicate keys with their
// line numbers.
package yamlkeys

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
)

// Each calls f for each key of a mapping, in order, and stops at the first error. A null node
// counts as an empty mapping. Duplicate keys are rejected. If known is not nil, keys that it does
// not list are rejected too.
func Each(node *yaml.Node, known []string, f func(key string, value *yaml.Node) error) error {
	if node.Kind == yaml.AliasNode {
		node = node.Alias
	}
	if node.Kind == yaml.ScalarNode && node.Tag == "!!null" {
		return nil
	}
	if node.Kind != yaml.MappingNode {
		return fmt.Errorf("line %d: expected a mapping of keys to values", node.Line)
	}

	seen := map[string]bool{}
	for i := 0; i+1 < len(node.Content); i += 2 {
		key := node.Content[i]
		switch {
		case key.Kind != yaml.ScalarNode || key.Value == "":
			return fmt.Errorf("line %d: a key must be a non-empty string", key.Line)
		case known != nil && !slices.Contains(known, key.Value):
			if near := textutil.NearestWord(key.Value, known); near != "" {
				return fmt.Errorf("line %d: unknown key %q; did you mean %q?", key.Line, key.Value, near)
			}
			return fmt.Errorf("line %d: unknown key %s; valid keys are %s", key.Line, Quote(key.Value), strings.Join(known, ", "))
		case seen[key.Value]:
			return fmt.Errorf("line %d: duplicate key %s", key.Line, Quote(key.Value))
		}
		seen[key.Value] = true

		if err := f(key.Value, node.Content[i+1]); err != nil {
			return err
		}
	}
	return nil
}
