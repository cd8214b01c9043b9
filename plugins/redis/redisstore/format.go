package redisstore

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/emptystore"
)

// record is what a namespace's meta key says; instances that differ in it would
// not see each other's claims, or make each other forget.
type record struct{ format, strategy, memory string }

// recorded is a memory as the store's format has it: instances of all versions compare
// this text, so it does not follow what people are shown.
func recorded(m store.Memory) string {
	switch {
	case m.Forever || m.Window == 0:
		return m.String()
	case m.Runs == 0:
		return m.Window.String()
	}
	return fmt.Sprintf("%v and %d runs per job", m.Window, m.Runs)
}

// record is what a namespace of these settings says.
func (s *settings) record() record {
	return record{strconv.Itoa(Format), s.strategy, recorded(s.memory())}
}

// setUp records what the namespace holds if it is new. Many may do it at once:
// one step decides.
func (b *Backend) setUp(ctx context.Context) error {
	mine := b.settings.record()
	there, err := b.record(ctx, run(b.scripts.setup, []string{b.keys.meta()}, mine.format, mine.strategy, mine.memory))
	if err != nil {
		return err
	}
	return mine.agree(there, b.keys.meta())
}

func (b *Backend) record(ctx context.Context, c call) (record, error) {
	words, err := b.pools.claims.one(ctx, c)
	if err != nil {
		return record{}, err
	}
	if len(words) != 3 {
		return record{}, strange(c.script, words)
	}
	return record{words[0], words[1], words[2]}, nil
}

// agree says if this plugin may work with what is recorded in a key.
func (r record) agree(there record, key string) error {
	format, err := strconv.Atoi(there.format)
	switch {
	case err != nil || format < 1:
		return refuse("key %s records the format %.40q; it must be a number from 1: it was changed by hand or by another program; restore a backup", key, there.format)
	case format > Format:
		return fmt.Errorf("%w: redis: namespace has format %d, plugin redis %s knows 1 to %d; upgrade this instance", store.ErrStoreFormat, format, Version, Format)
	case there.strategy != r.strategy:
		return refuse("the namespace is used with strategy %q, and this instance is configured for %q; they don't see each other's claims: use the same strategy, or another namespace", there.strategy, r.strategy)
	case there.memory != r.memory:
		return refuse("the namespace remembers %s, and this instance is configured to remember %s; the shorter memory would make slots run twice: use the same options, or another namespace; to change what is there, stop all instances for the longer of the two, and before they start with the new options run HSET '%s' memory '%s' in redis-cli", there.memory, r.memory, key, r.memory)
	}
	return nil
}

// look reads what an existing namespace records, for programs that only look
// (create=false): that holds, whatever the options say, and what an instance with these
// options would be refused for is a warning.
func (b *Backend) look(ctx context.Context) error {
	there, err := b.record(ctx, run(b.scripts.record, []string{b.keys.meta()}))
	if err != nil {
		return err
	}
	if there == (record{}) {
		return &emptystore.Error{Err: refuse("no anarchon service has used namespace %q there, and create=false forbids to make it; look for a slip in url, db or namespace, or start the service that makes it", b.settings.namespace)}
	}
	if err := b.settings.record().agree(there, b.keys.meta()); err != nil {
		if adopted := b.settings.adopt(there); !adopted {
			return err
		}
		b.refused = strings.TrimPrefix(err.Error(), refuse("").Error())
		b.makeScripts()
	}
	return nil
}

// adopt takes over a recorded strategy and memory. It reports whether these settings are
// those of the record then.
func (s *settings) adopt(there record) bool {
	s.strategy = there.strategy
	window, runs, _ := strings.Cut(there.memory, " and ")
	d, _ := time.ParseDuration(window)
	n, _ := strconv.Atoi(strings.TrimSuffix(runs, " runs per job"))
	s.duration, s.maxSize, s.window, s.runs = d, n, d, n
	return slices.Contains(strategies, s.strategy) && s.record() == there
}
