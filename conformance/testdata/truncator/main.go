// Command truncator is a record backend that silently truncates values to 64 KB, like a TEXT column
// in MySQL. It keeps its records in RAM.
package main

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/record"
)

func main() {
	open := func(context.Context, storekit.Config) (record.Store, store.Description, error) {
		return record.Steps(&cells{byKey: map[string]record.Cell{}}), store.Description{Product: "a map"}, nil
	}
	record.Serve(record.Plugin{Name: "truncator", Version: "1", Open: open})
}

type cells struct {
	mu      sync.Mutex
	lastRev uint64
	byKey   map[string]record.Cell
}

func (c *cells) Now(context.Context) (int64, error) { return time.Now().UnixMilli(), nil }

func (c *cells) Get(_ context.Context, keys []string) (found []record.Cell, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, key := range keys {
		if cell, ok := c.byKey[key]; ok {
			found = append(found, cell)
		}
	}
	return found, nil
}

func (c *cells) Set(_ context.Context, r record.Record, rev uint64) (uint64, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if rev != record.AnyRev && rev != c.byKey[r.Key].Rev {
		return 0, record.ErrChanged
	}

	c.lastRev++
	r.Data = r.Data[:min(len(r.Data), 1<<16-1)]
	c.byKey[r.Key] = record.Cell{Record: r, Rev: c.lastRev, Time: time.Now().UnixMilli()}
	if len(r.Data) == 0 {
		delete(c.byKey, r.Key)
	}
	return c.lastRev, nil
}

func (c *cells) Unchanged(_ context.Context, key string, rev uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byKey[key].Rev != rev {
		return record.ErrChanged
	}
	return nil
}

func (c *cells) Keys(_ context.Context, prefix string) (keys []string, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key := range c.byKey {
		if strings.HasPrefix(key, prefix) {
			keys = append(keys, key)
		}
	}
	return keys, nil
}
