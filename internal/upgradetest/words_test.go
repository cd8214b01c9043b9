package upgradetest

import (
	"encoding/json"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/storekit"
)

// TestFlags: what the last release's command understood, a script may hold: each command
// and each flag is still there, and a flag takes a value if it took one.
func TestFlags(t *testing.T) {
	t.Parallel()
	old, today := both(t, "cmd/anarchon")
	compareFlags(t, flags(t, old), flags(t, today), 20)
}

// TestSuiteFlags: so does what go test ./conformance understood.
func TestSuiteFlags(t *testing.T) {
	t.Parallel()
	if err := readSources(); err != nil {
		t.Fatal(err)
	}
	compareFlags(t, suiteFlags(t, release(t)), suiteFlags(t, current), 5)
}

// compareFlags compares flags by name, true for those that a value follows. The last
// release had so many at least.
func compareFlags(t *testing.T, had, have map[string]bool, least int) {
	t.Helper()
	if len(had) < least {
		t.Fatalf("the last release has %d flags; it has more", len(had))
	}
	for _, flag := range slices.Sorted(maps.Keys(had)) {
		switch value, ok := have[flag]; {
		case !ok:
			t.Errorf("%s is gone: scripts use it; let it go on meaning what it meant", flag)
		case value != had[flag]:
			t.Errorf("%s takes a value: %t; in the last release: %t", flag, value, had[flag])
		}
	}
}

var (
	flagLine    = regexp.MustCompile(`(?m)^ +(?:-(\w), )?--([\w-]+)( [^ ]+)?(?:  |$)`)
	commandLine = regexp.MustCompile(`(?ms)^Available Commands:\n(.*?)\n\n`)
)

// flags asks a program for its commands and their flags. A flag is "anarchon runs --job",
// and true if a value follows it.
func flags(t *testing.T, program string) map[string]bool {
	found := map[string]bool{}
	var ask func(words ...string)
	ask = func(words ...string) {
		help := run(t, ".", program, append(words, "--help")...)
		command := strings.Join(append([]string{"anarchon"}, words...), " ")
		found[command] = false
		for _, m := range flagLine.FindAllStringSubmatch(help, -1) {
			found[command+" --"+m[2]] = m[3] != ""
			if m[1] != "" {
				found[command+" -"+m[1]] = m[3] != ""
			}
		}
		if below := commandLine.FindStringSubmatch(help); below != nil {
			for line := range strings.Lines(below[1]) {
				ask(append(slices.Clone(words), strings.Fields(line)[0])...)
			}
		}
	}
	ask()
	return found
}

var suiteFlag = regexp.MustCompile(`(?m)^  -([\w-]+)( .+)?$`) // and not -test.run

// suiteFlags asks the suite of a module's source for its flags.
func suiteFlags(t *testing.T, source string) map[string]bool {
	binary := filepath.Join(t.TempDir(), "conformance.test")
	compile(t, source, "go", "test", "-c", "-vet=off", "-o", binary, "./conformance")
	help, err := exec.CommandContext(t.Context(), binary, "-h").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, help)
	}
	found := map[string]bool{}
	for _, m := range suiteFlag.FindAllStringSubmatch(string(help), -1) {
		found["go test ./conformance -"+m[1]] = m[2] != ""
	}
	return found
}

// TestOptions: a configuration of the last release's plugins is still taken: each option is
// there with its type, each of its values and each strategy too, and none is required that
// was not.
func TestOptions(t *testing.T) {
	t.Parallel()
	for _, plugin := range plugins(t) {
		t.Run(plugin, func(t *testing.T) {
			t.Parallel()
			old, today := both(t, filepath.Join("plugins", plugin))
			for _, broken := range brokenOptions(describe(t, old), describe(t, today)) {
				t.Error(broken)
			}
		})
	}
}

func describe(t *testing.T, plugin string) (info storekit.Info) {
	t.Helper()
	if err := json.Unmarshal([]byte(run(t, ".", plugin, "describe")), &info); err != nil {
		t.Fatal(err)
	}
	if len(info.Options) == 0 {
		t.Fatalf("%s has no options", plugin)
	}
	return info
}

// brokenOptions are what a configuration of the old plugin can trip over in today's.
func brokenOptions(old, today storekit.Info) (broken []string) {
	say := func(format string, args ...any) { broken = append(broken, fmt.Sprintf(format, args...)) }
	have := map[string]storekit.Option{}
	for _, o := range today.Options {
		have[o.Name] = o
	}
	for _, was := range old.Options {
		is, ok := have[was.Name]
		delete(have, was.Name)
		switch {
		case !ok:
			say("option %s is gone", was.Name)
			continue
		case is.Type != was.Type:
			say("option %s is of type %s; it was %s", was.Name, is.Type, was.Type)
		case is.Required && !was.Required:
			say("option %s must be given", was.Name)
		}
		for _, value := range was.Enum {
			if len(is.Enum) > 0 && !slices.Contains(is.Enum, value) {
				say("option %s can't be %s", was.Name, value)
			}
		}
		if len(was.Enum) == 0 && len(is.Enum) > 0 {
			say("option %s took any value; it takes %s", was.Name, strings.Join(is.Enum, ", "))
		}
		if is.Min != nil && (was.Min == nil || *is.Min > *was.Min) {
			say("option %s must be at least %d", was.Name, *is.Min)
		}
		if is.Max != nil && (was.Max == nil || *is.Max < *was.Max) {
			say("option %s must be at most %d", was.Name, *is.Max)
		}
	}
	for name, is := range have {
		if is.Required {
			say("option %s is new and must be given", name)
		}
	}
	for _, strategy := range old.Strategies {
		if !slices.Contains(today.Strategies, strategy) {
			say("strategy %s is gone", strategy)
		}
	}
	return broken
}

func TestBrokenOptions(t *testing.T) {
	one, two := int64(1), int64(2)
	old := storekit.Info{Strategies: []string{"lease"}, Options: []storekit.Option{
		{Name: "a", Type: storekit.TypeString, Enum: []string{"x", "y"}}, {Name: "n", Type: storekit.TypeInt, Min: &one, Max: &two},
	}}
	if broken := brokenOptions(old, old); broken != nil {
		t.Errorf("nothing has changed, and broken is %q", broken)
	}
	for want, change := range map[string]func(a, n *storekit.Option, today *storekit.Info){
		"option a is gone":                    func(a, _ *storekit.Option, _ *storekit.Info) { a.Name = "b" },
		"option a is of type int":             func(a, _ *storekit.Option, _ *storekit.Info) { a.Type = storekit.TypeInt },
		"option a must be given":              func(a, _ *storekit.Option, _ *storekit.Info) { a.Required = true },
		"option a can't be y":                 func(a, _ *storekit.Option, _ *storekit.Info) { a.Enum = []string{"x"} },
		"option n took any value; it takes 1": func(_, n *storekit.Option, _ *storekit.Info) { n.Enum = []string{"1"} },
		"option n must be at least 2":         func(_, n *storekit.Option, _ *storekit.Info) { n.Min = &two },
		"option n must be at most 1":          func(_, n *storekit.Option, _ *storekit.Info) { n.Max = &one },
		"strategy lease is gone":              func(_, _ *storekit.Option, today *storekit.Info) { today.Strategies = nil },
		"option new is new and must be given": func(_, _ *storekit.Option, today *storekit.Info) {
			today.Options = append(today.Options, storekit.Option{Name: "new", Required: true})
		},
	} {
		today := old
		today.Options = slices.Clone(old.Options)
		change(&today.Options[0], &today.Options[1], &today)
		if broken := brokenOptions(old, today); len(broken) != 1 || !strings.HasPrefix(broken[0], want) {
			t.Errorf("broken is %q, want %q", broken, want)
		}
	}
}
