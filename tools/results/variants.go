package main

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/conformance/checks"
	"github.com/anarchon-go/anarchon/conformance/containers"
	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/conformance/subject"
)

// variant is a variant in a plugin's conformance.yaml.
type variant struct {
	subject.Variant
	name   string
	server containers.Spec // the zero value if the options name no container
	only   []string        // the families and checks to which the variant is limited; empty for the whole suite
}

// limitComment matches the line of a variant that scripts/testall limits to some checks.
var limitComment = regexp.MustCompile(`(?m)^ +([\w-]+): +# tier: nightly only (.+)$`)

// readVariants returns the variants of a conformance.yaml, sorted by name.
func readVariants(path string) ([]variant, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}

	variants, err := parseVariants(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return variants, nil
}

func parseVariants(text []byte) ([]variant, error) {
	settings, err := subject.ParseSettings(text)
	if err != nil {
		return nil, err
	}

	limits := map[string][]string{}
	for _, match := range limitComment.FindAllStringSubmatch(string(text), -1) {
		limits[match[1]] = strings.Fields(match[2])
	}

	var variants []variant
	for _, name := range slices.Sorted(maps.Keys(settings.Variants)) {
		v := variant{Variant: settings.Variants[name], name: name, only: limits[name]}
		for container, spec := range settings.Containers {
			if strings.Contains(fmt.Sprint(v.Config), "${"+container+"}") {
				v.server = spec
			}
		}
		variants = append(variants, v)
	}
	return variants, nil
}

// coveringVariant returns a variant that runs a check in place of the variant named tested. Both have
// the same kind and strategy, because another strategy is other code.
func coveringVariant(variants []variant, tested, checkID string) (variant, bool) {
	i := slices.IndexFunc(variants, func(v variant) bool { return v.name == tested })
	check, isKnown := checks.Get(checkID)
	if i < 0 || !isKnown {
		return variant{}, false
	}

	for _, v := range variants {
		isSameCode := v.Kind == variants[i].Kind && v.Config["strategy"] == variants[i].Config["strategy"]
		if v.name != tested && isSameCode && v.selects(check) && v.injectsFault(check) {
			return v, true
		}
	}
	return variant{}, false
}

// selects reports whether scripts/testall selects the check for this variant.
func (v variant) selects(check kit.Check) bool {
	return len(v.only) == 0 || slices.Contains(v.only, check.ID) || slices.Contains(v.only, check.Family())
}

// injectsFault reports whether the variant's server has the fault that the check needs. It knows the
// shifted clock and the stalled disk. For any other check it returns false, so the page gives the reason.
func (v variant) injectsFault(check kit.Check) bool {
	switch {
	case v.excludes("crash"): // a change of the clock and the end of a stall both restart the server
		return false
	case check.Needs&(kit.NeedSkew|kit.NeedClock) != 0:
		return len(v.server.Clock) > 0 && !v.excludes("clock")
	case check.ID == "server/stalled-disk":
		return !v.server.Disk.None() && !v.excludes("disk")
	}
	return false
}

// excludes reports whether the variant's settings turn a fault off.
func (v variant) excludes(fault string) bool {
	return v.Faults[fault] != "" || v.Inapplicable[fault] != ""
}
