package upgradetest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/storekit"
)

// TestOptions checks that the configuration of a released plugin is still accepted: each
// option keeps its type and values, each strategy exists, and no option becomes required.
func TestOptions(t *testing.T) {
	t.Parallel()
	for _, plugin := range previous.plugins(t) {
		t.Run(plugin, func(t *testing.T) {
			old := describe(t, previous.plugin(t, plugin))
			today := describe(t, current.plugin(t, plugin))
			for _, broken := range brokenOptions(old, today) {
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

// brokenOptions describes each change that can invalidate a configuration of the old plugin.
func brokenOptions(old, today storekit.Info) (broken []string) {
	report := func(format string, args ...any) { broken = append(broken, fmt.Sprintf(format, args...)) }
	unmatched := map[string]storekit.Option{}
	for _, o := range today.Options {
		unmatched[o.Name] = o
	}

	for _, oldOption := range old.Options {
		newOption, ok := unmatched[oldOption.Name]
		delete(unmatched, oldOption.Name)
		switch {
		case !ok:
			report("option %s is gone", oldOption.Name)
			continue
		case newOption.Type != oldOption.Type:
			report("option %s is of type %s; it was %s", oldOption.Name, newOption.Type, oldOption.Type)
		case newOption.Required && !oldOption.Required:
			report("option %s must be given", oldOption.Name)
		}

		for _, value := range oldOption.Enum {
			if len(newOption.Enum) > 0 && !slices.Contains(newOption.Enum, value) {
				report("option %s can't be %s", oldOption.Name, value)
			}
		}
		if len(oldOption.Enum) == 0 && len(newOption.Enum) > 0 {
			report("option %s took any value; it takes %s", oldOption.Name, strings.Join(newOption.Enum, ", "))
		}

		raisesMin := newOption.Min != nil && (oldOption.Min == nil || *newOption.Min > *oldOption.Min)
		if raisesMin {
			report("option %s must be at least %d", oldOption.Name, *newOption.Min)
		}
		lowersMax := newOption.Max != nil && (oldOption.Max == nil || *newOption.Max < *oldOption.Max)
		if lowersMax {
			report("option %s must be at most %d", oldOption.Name, *newOption.Max)
		}
	}

	for name, newOption := range unmatched {
		if newOption.Required {
			report("option %s is new and must be given", name)
		}
	}

	for _, strategy := range old.Strategies {
		if !slices.Contains(today.Strategies, strategy) {
			report("strategy %s is gone", strategy)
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
