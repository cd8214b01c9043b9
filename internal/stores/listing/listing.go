// Package listing divides the jobs of a store into pages, if finding one page takes a read of all jobs.
//
// To keep a listing linear, the first page caches the names that it found, and later pages read only
// their own jobs. A job that is created after the first page may be missing until the next listing.
//
// A cursor is the last name of its page, a separator, and a tag that identifies the read of all jobs.
// The cache is used only if it is at least as recent as that read, so a cursor is valid in every
// process, and so is a plain name.
package listing

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// cursorSeparator is in no job's name, because names are valid UTF-8.
const cursorSeparator = "\x00\xff"

// Cache holds the names from a backend's most recent read of all jobs. The zero value is ready to use.
type Cache struct {
	mu      sync.Mutex
	owner   string   // random prefix of this backend's tags
	started uint64   // number of reads of all jobs that have started
	cached  uint64   // number of the read that found names; 0 if there is none
	names   []string // sorted; never modified
}

// Page returns at most limit names that follow the cursor, and the cursor of the next page. If the cache
// cannot serve the page, Page calls readAll, which returns the sorted names of all jobs.
func (c *Cache) Page(cursor string, limit int, readAll func() ([]string, error)) (names []string, next string, _ error) {
	after, tag, _ := strings.Cut(cursor, cursorSeparator)
	names, last := NamesAfter(c.get(tag), after, limit)
	if len(names) == 0 {
		var n uint64
		n, tag = c.start()
		all, err := readAll()
		if err != nil {
			return nil, "", err
		}

		names, last = NamesAfter(all, after, limit)
		if last != "" {
			c.put(n, all)
		}
	}

	if last != "" {
		next = last + cursorSeparator + tag
	}
	return names, next, nil
}

// start numbers a read of all jobs that is about to start, and returns its tag.
func (c *Cache) start() (n uint64, tag string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.started++
	if c.owner == "" {
		c.owner = rand.Text()
	}
	return c.started, fmt.Sprint(c.owner, c.started)
}

// put caches the names that read n found, unless a later read has cached its names.
func (c *Cache) put(n uint64, names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n > c.cached {
		c.cached = n
		c.names = names
	}
}

// get returns the names from the read with the given tag or from a later read, or nil.
func (c *Cache) get(tag string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()

	number, owned := strings.CutPrefix(tag, c.owner)
	n, err := strconv.ParseUint(number, 10, 64)
	if !owned || err != nil || n > c.cached {
		return nil
	}
	return c.names
}

// NamesAfter returns up to limit names that sort after name in the sorted slice all. next is the last of
// them if more follow, and otherwise empty.
func NamesAfter(all []string, name string, limit int) (names []string, next string) {
	from, found := slices.BinarySearch(all, name)
	if found {
		from++
	}

	names = all[from:]
	if len(names) > limit {
		names = names[:limit]
		next = names[limit-1]
	}
	return names, next
}
