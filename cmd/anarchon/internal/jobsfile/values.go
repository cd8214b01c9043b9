package jobsfile

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/jobsettings"
)

// isEmpty reports whether a key has no value. Such a key is treated as omitted.
func isEmpty(value *yaml.Node) bool { return value.Kind == yaml.ScalarNode && value.Tag == "!!null" }

// set parses a key that is allowed both in a job and under "defaults".
func set(s *jobsettings.Settings, key string, node *yaml.Node) error {
	if isEmpty(node) {
		return nil
	}
	if err := s.Set(key, node.Value); err != nil {
		return fmt.Errorf("line %d: %s: %w", node.Line, key, err)
	}
	return nil
}

// parseTime parses the value of the key start or end.
func parseTime(key string, node *yaml.Node) (time.Time, error) {
	t, err := jobsettings.ParseTime(node.Value)
	if err != nil {
		return t, fmt.Errorf("line %d: %s: %w", node.Line, key, err)
	}
	return t, nil
}

// shellInAnchor matches a character that marks an anchor's name as shell syntax, as in "&>log backup".
var shellInAnchor = regexp.MustCompile(`[^\w-]`)

// readCommand returns the value of the key command. The error does not quote the value, because
// arguments may be secrets.
func readCommand(node *yaml.Node) (string, error) {
	const dropped = "line %d: YAML drops the %s at the start of the command, and the text up to the next space; " +
		"put the whole command in single quotes"
	hasTag := node.Tag == "!" || node.Style&yaml.TaggedStyle != 0
	hasValidText := strings.TrimSpace(node.Value) != "" && !strings.Contains(node.Value, "\x00")

	switch {
	case hasTag:
		return "", fmt.Errorf(dropped, node.Line, "!")
	case shellInAnchor.MatchString(node.Anchor):
		return "", fmt.Errorf(dropped+", or name the anchor with only letters, digits, _ and -", node.Line, "&")
	case node.Kind != yaml.ScalarNode || !hasValidText:
		return "", fmt.Errorf("line %d: command must be one non-empty string without NUL characters; "+
			"if it begins with [ or {, put it in quotes", node.Line)
	}
	return node.Value, nil
}
