package checkcmd

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/storeflags"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/storekit"
)

// findOptions finds the plugin options that set the memory window.
func (c *certification) findOptions(ctx context.Context, configured *storeflags.Store) (err error) {
	windowOf := func(m store.Memory) time.Duration { return m.Window }
	c.windows, err = optionsThatSet(ctx, c.temp, configured, storekit.TypeDuration, time.ParseDuration, windowOf)
	if err != nil {
		return err
	}
	if len(c.windows) == 0 {
		c.findWindowWithMargin(ctx, configured)
	}

	runsOf := func(m store.Memory) int { return m.Runs }
	c.counts, err = optionsThatSet(ctx, c.temp, configured, storekit.TypeInt, strconv.Atoi, runsOf)
	return err
}

// findWindowWithMargin finds the window option of a plugin that declares less than the option's
// value, for example because its server expires keys up to a second early. It doubles each option
// that exceeds the declared window by at most that window, until the declared window changes.
func (c *certification) findWindowWithMargin(ctx context.Context, configured *storeflags.Store) {
	declared := configured.Description.Memory.Window
	for i, option := range configured.Plugin.Info.Options {
		value, err := time.ParseDuration(configured.Plugin.Value(option.Name))
		isDuration := option.Type == storekit.TypeDuration && err == nil
		isJustAbove := declared < value && value <= 2*declared
		if !isDuration || !isJustAbove {
			continue
		}

		other, err := c.temp.open(ctx, configured.Plugin.With(option.Name, (2*value).String()), marginSuffix(i))
		if err != nil {
			continue // an unrelated option may not allow that value
		}
		other.Close()
		if other.Description.Memory.Window != declared {
			c.windows = []string{option.Name}
			c.windowMargin = value - declared
			return
		}
	}
}

// optionsThatSet returns the options that control one limit of the memory window. The candidates
// are the options of the given type whose value equals the limit. If there are several, it halves
// each in turn and keeps those that change the limit.
func optionsThatSet[T int | time.Duration](
	ctx context.Context, temp *tempNamespaces, configured *storeflags.Store,
	kind storekit.OptionType, parse func(string) (T, error), bound func(store.Memory) T,
) ([]string, error) {
	value := bound(configured.Description.Memory)
	var candidates, confirmed []string
	for _, option := range configured.Plugin.Info.Options {
		optionValue, err := parse(configured.Plugin.Value(option.Name))
		hasKind := option.Type == kind && err == nil
		if hasKind && optionValue != 0 && optionValue == value {
			candidates = append(candidates, option.Name)
		}
	}
	if len(candidates) < 2 {
		return candidates, nil
	}

	for i, option := range candidates {
		other, err := temp.open(ctx, configured.Plugin.With(option, fmt.Sprint(value/2)), candidateSuffix(kind, i))
		if err != nil {
			return nil, fmt.Errorf("with another value of the option %q: %w", option, err)
		}
		if bound(other.Description.Memory) != value {
			confirmed = append(confirmed, option)
		}
		if err := other.Close(); err != nil {
			return nil, err
		}
	}
	return confirmed, nil
}

// openScaled opens the plugin with its memory window shortened to c.scaled.
func (c *certification) openScaled(ctx context.Context, p storeflags.Plugin) (*storeflags.Store, error) {
	const instead = "; use -full to measure the configured window"
	if len(c.windows) == 0 {
		return nil, errors.New("the plugin has no option that sets its memory window, so a shorter window cannot be measured" + instead)
	}

	value := c.scaled + c.windowMargin
	for _, option := range c.windows {
		p = p.With(option, value.String())
	}
	scaled, err := c.temp.open(ctx, p, scaledSuffix)
	options := strings.Join(c.windows, ", ")
	if err != nil {
		return nil, fmt.Errorf("with a memory window of %v (%s): %w%s, or choose another with -scaled", c.scaled, options, err, instead)
	}

	if m := scaled.Description.Memory; m.Window != c.scaled {
		return nil, errors.Join(fmt.Errorf("the plugin was configured for %v (%s) and declares %v%s", value, options, m, instead), scaled.Close())
	}
	return scaled, nil
}

// scaledSetting describes how openScaled changes the options of a plugin that declares configured.
func (c *certification) scaledSetting(configured store.Memory) string {
	value := "=" + store.FormatDuration(c.scaled+c.windowMargin)
	return strings.Join(c.windows, value+" and ") + value + " instead of " + store.FormatDuration(configured.Window+c.windowMargin)
}

// startupErrors returns the plugin warnings that would prevent an instance from starting.
func startupErrors(warnings []string) (why []string) {
	for _, w := range warnings {
		if text, ok := strings.CutPrefix(w, inspection.CannotStart); ok {
			why = append(why, text)
		}
	}
	return why
}
