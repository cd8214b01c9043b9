package upgradetest

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestFlags checks that every released command and flag of anarchon still exists, and
// that a flag takes a value exactly if it took one in the release.
func TestFlags(t *testing.T) {
	t.Parallel()
	checkGolden(t, "flags", commandFlags)
}

// TestSuiteFlags does the same for the flags of go test ./conformance.
func TestSuiteFlags(t *testing.T) {
	t.Parallel()
	checkGolden(t, "suite-flags", suiteFlags)
}

var (
	flagLine      = regexp.MustCompile(`(?m)^ +(?:-(\w), )?--([\w-]+)(?:\[=true\|false\])?( [^ ]+)?(?:  |$)`)
	subcommand    = regexp.MustCompile(`(?m)^  ([a-z][\w-]*) +[A-Z]`)
	suiteFlagLine = regexp.MustCompile(`(?m)^  -([\w-]+)( .+)?$`) // does not match -test.run
)

// commandFlags reads the commands and their flags from the help texts.
func commandFlags(t *testing.T, v *version) facts {
	program := v.command(t)
	dir := t.TempDir()
	found := facts{}

	var visit func(words ...string)
	visit = func(words ...string) {
		help := run(t, dir, program, append(words, "--help")...)
		command := strings.Join(append([]string{"anarchon"}, words...), " ")
		found[command] = "command"
		for _, m := range flagLine.FindAllStringSubmatch(help, -1) {
			short, long := m[1], m[2]
			placeholder := m[3]
			found[command+" --"+long] = flagKind(placeholder)
			if short != "" {
				found[command+" -"+short] = flagKind(placeholder)
			}
		}

		_, usage, _ := strings.Cut(help, "Usage:\n")
		_, commands, _ := strings.Cut(usage, "[command]\n")
		for _, m := range subcommand.FindAllStringSubmatch(commands, -1) {
			if m[1] != "anarchon" { // an example
				visit(append(slices.Clone(words), m[1])...)
			}
		}
	}

	visit()
	return found
}

func suiteFlags(t *testing.T, v *version) facts {
	help := try(t, ".", v.build(t, "conformance.test", "./conformance", "test", "-c", "-vet=off"), "-h")
	found := facts{}
	for _, m := range suiteFlagLine.FindAllStringSubmatch(help.stdout+help.stderr, -1) {
		found["go test ./conformance -"+m[1]] = flagKind(m[2])
	}
	return found
}

// flagKind classifies a flag by the placeholder that follows it in a help text.
func flagKind(placeholder string) string {
	if placeholder == "" {
		return "boolean"
	}
	return "value"
}
