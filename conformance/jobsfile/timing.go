package jobsfile

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/yamlkeys"
)

// timingKeys are the keys that are allowed both in a job and under "defaults".
var timingKeys = []string{"jitter", "max-late", "lease", "heartbeat", "catch-up", "overlap", "max-attempts", "history-size", "stop-timeout", "no-catch-up-when-new"}

// isEmpty reports whether a key has no value. Such a key is treated as omitted.
func isEmpty(value *yaml.Node) bool { return value.Kind == yaml.ScalarNode && value.Tag == "!!null" }

func setTiming(t *core.Timing, key string, node *yaml.Node) error {
	if isEmpty(node) {
		return nil
	}
	var err error
	switch key {
	case "jitter":
		t.Jitter, err = parseDuration(node, true)
	case "catch-up":
		t.CatchUp, err = parseDuration(node, true)
	case "max-late":
		t.MaxLate, err = parseDuration(node, false)
	case "lease":
		t.Lease, err = parseDuration(node, false)
	case "heartbeat":
		t.Heartbeat, err = parseDuration(node, false)
	case "stop-timeout":
		t.StopTimeout, err = parseDuration(node, false)
	case "no-catch-up-when-new":
		t.NoCatchUpWhenNew, err = parseBool(node)
	case "overlap":
		if t.Overlap.UnmarshalText([]byte(keyword(node))) != nil {
			err = fmt.Errorf("%s must be skip or allow", yamlkeys.Quote(node.Value))
		}
	case "max-attempts":
		t.MaxAttempts, err = parseCount(node)
	case "history-size":
		t.HistorySize, err = parseCount(node)
	}
	if err != nil {
		return fmt.Errorf("line %d: %s: %w", node.Line, key, err)
	}
	return nil
}

// parseDuration parses a positive duration, or "disabled" if mayBeOff is true. It rejects zero,
// because core treats zero as the default while many users would expect it to mean disabled.
func parseDuration(node *yaml.Node, mayBeOff bool) (time.Duration, error) {
	rule := "a duration such as 30s or 1m30s"
	if mayBeOff {
		rule += ", or disabled"
		if keyword(node) == "disabled" {
			return core.Disabled, nil
		}
	}
	d, err := time.ParseDuration(foldFullWidth(node.Value))
	if err != nil || d <= 0 {
		return 0, fmt.Errorf("%s must be %s", yamlkeys.Quote(node.Value), rule)
	}
	return d, nil
}

// parseTime parses the value of the key start or end.
func parseTime(key string, node *yaml.Node) (time.Time, error) {
	t, err := time.Parse(time.RFC3339, foldFullWidth(node.Value))
	if err != nil {
		return t, fmt.Errorf("line %d: %s: %s must be an RFC 3339 time with a UTC offset, such as 2027-03-27T09:00:00Z", node.Line, key, yamlkeys.Quote(node.Value))
	}
	return t, nil
}

func parseCount(node *yaml.Node) (int, error) {
	n, err := strconv.Atoi(foldFullWidth(node.Value))
	if err != nil || n < 1 {
		return 0, fmt.Errorf("%s must be a whole number of at least 1", yamlkeys.Quote(node.Value))
	}
	return n, nil
}

func parseBool(node *yaml.Node) (bool, error) {
	word := keyword(node)
	if word != "true" && word != "false" {
		return false, fmt.Errorf("%s must be true or false", yamlkeys.Quote(node.Value))
	}
	return word == "true", nil
}

// keyword returns the node's value in lower-case ASCII, for comparison with fixed keywords.
func keyword(node *yaml.Node) string { return strings.ToLower(foldFullWidth(node.Value)) }

// foldFullWidth converts the full-width letters, digits and punctuation of East Asian keyboards to
// ASCII.
func foldFullWidth(s string) string {
	return strings.Map(func(r rune) rune {
		if r > '\uff00' && r < '\uff5f' {
			return r - 0xfee0
		}
		return r
	}, s)
}
