package faulty

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	contract "github.com/anarchon-go/anarchon/internal/stores/recordcontract"
)

// Cells is a compare-and-set store that timestamps a write before it commits the write. It is correct
// except where a method checks for its [Fault].
type Cells struct {
	table
	writing chan struct{} // holds a value while a write is pending

	// These fields are guarded by table.mu.
	lastRev uint64
	revs    map[string]uint64
	times   map[string]int64
}

// NewCells returns an empty store with the fault.
func NewCells(fault Fault) *Cells {
	return &Cells{
		table:   table{fault: fault, start: time.Now(), data: map[string][]byte{}},
		writing: make(chan struct{}, 1),
		revs:    map[string]uint64{},
		times:   map[string]int64{},
	}
}

// smallRecord is the size limit of the stores that have one.
const smallRecord = 4096

// pageSize is the amount of data after which the stores with pages end a response, as DynamoDB does.
const pageSize = 1 << 20

// Methods returns the methods to test.
func (c *Cells) Methods() contract.Cells {
	m := contract.Cells{Get: c.get, Set: c.set, Keys: c.keys, Unchanged: c.unchanged}
	m.Now = func(context.Context) (int64, error) { return c.now(), nil }

	switch c.fault {
	case "declares its size limit": // allowed by the contract
		m.MaxRecordSize = func() int { return smallRecord }
	case "overstates its size limit":
		m.MaxRecordSize = func() int { return smallRecord + 1 }
	case "compares ETags", // allowed by the contract
		"ignores If-Match on a delete", "ignores If-Match on a missing key":
		m.Set = c.readAndSet
	case "reads the revision after the write":
		m.Set = c.setAndRead
	}
	return m
}

func (c *Cells) get(ctx context.Context, keys []string) (found []contract.Cell, _ error) {
	if c.fault == "a failed Get finds nothing" && ctx.Err() != nil {
		return nil, nil
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	switch c.fault {
	case "Get returns one batch":
		keys = keys[:min(len(keys), 101)]
	case "Get ignores unprocessed keys":
		var processed []string
		for batch := range slices.Chunk(keys, 100) {
			processed = append(processed, c.firstPage(batch)...)
		}
		keys = processed
	}
	for _, key := range keys {
		cell := contract.Cell{Record: contract.Record{Key: key, Data: c.data[key]}, Rev: c.revs[key], Time: c.times[key]}
		if c.fault == "time of the read" {
			cell.Time = c.now()
		}
		if cell.Rev != 0 {
			found = append(found, cell)
		} else if c.fault == "Get fails for a missing key" {
			return nil, errors.New("not found")
		}
	}
	return found, nil
}

func (c *Cells) keys(ctx context.Context, prefix string) (keys []string, _ error) {
	if c.fault == "a failed Keys finds nothing" && ctx.Err() != nil {
		return nil, nil
	}

	c.mu.Lock()
	defer c.mu.Unlock()

	pattern := regexp.QuoteMeta(prefix)
	switch c.fault {
	case "prefix is a regular expression":
		pattern = prefix
	case "prefix is a LIKE pattern":
		pattern = strings.ReplaceAll(pattern, "_", ".")
	case "empty prefix matches nothing":
		if prefix == "" {
			return nil, nil
		}
	}

	matches := regexp.MustCompile("^" + pattern).MatchString
	for key := range c.revs {
		isListed := c.data[key] != nil || c.fault == "Keys lists deleted records"
		if isListed && matches(key) {
			keys = append(keys, key)
		}
	}

	switch c.fault {
	case "Keys returns one page":
		keys = keys[:min(len(keys), 100)]
	case "Keys stops after 1 MB of records":
		keys = c.firstPage(keys)
	}
	return keys, nil
}

// firstPage returns the leading keys whose records fit in pageSize. The caller must hold c.mu.
func (c *Cells) firstPage(keys []string) []string {
	size := 0
	for i, key := range keys {
		size += len(c.data[key])
		if size > pageSize {
			return keys[:i]
		}
	}
	return keys
}

func (c *Cells) rev(key string) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.revs[key]
}

// seemsPending reports whether the store still treats the last write of key as pending. The contract
// allows that.
func (c *Cells) seemsPending(key string) bool {
	now := c.now()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.fault == "conflicts briefly after a write" && now < c.times[key]+(2*latency).Milliseconds()+1
}

// accepts reports whether the condition of a Set holds.
func (c *Cells) accepts(r contract.Record, rev uint64) bool {
	switch current := c.rev(r.Key); {
	case rev == contract.AnyRev:
		return c.fault != "compares AnyRev"
	case c.fault == "rev 0 overwrites" && rev == 0,
		c.fault == "creates with any revision" && current == 0,
		c.fault == "ignores If-Match on a missing key" && current == 0,
		c.fault == "deletes unconditionally" && len(r.Data) == 0,
		c.fault == "ignores If-Match on a delete" && len(r.Data) == 0:
		return true
	default:
		return rev == current && !c.seemsPending(r.Key)
	}
}

// readAndSet is the Set of a backend for an object store: one request reads the revision, and a
// second request writes on the condition that the object is unchanged.
func (c *Cells) readAndSet(ctx context.Context, r contract.Record, rev uint64) (uint64, error) {
	if rev != contract.AnyRev {
		time.Sleep(latency + rand.N(4*latency))
		if c.rev(r.Key) != rev {
			return 0, contract.ErrChanged
		}
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		time.Sleep(latency + rand.N(4*latency))
	}
	return c.set(ctx, r, rev)
}

// setAndRead is a Set that reads the new revision in a second request.
func (c *Cells) setAndRead(ctx context.Context, r contract.Record, rev uint64) (uint64, error) {
	if _, err := c.set(ctx, r, rev); err != nil {
		return 0, err
	}

	// The read queues behind the waiting writes, so that the fault does not depend on timing.
	c.writing <- struct{}{}
	defer func() { <-c.writing }()
	return c.rev(r.Key), nil
}

func (c *Cells) set(ctx context.Context, r contract.Record, rev uint64) (uint64, error) {
	if c.fault != "compares and then writes" {
		c.writing <- struct{}{}
		defer func() { <-c.writing }()
	}

	if strings.HasSuffix(string(c.fault), "size limit") && len(r.Data) > smallRecord {
		return 0, errors.New("the record is too large")
	}
	if !c.accepts(r, rev) {
		switch c.fault {
		case "returns the driver's conflict error":
			return 0, errors.New("duplicate key")
		case "writes despite ErrChanged":
			c.commit(r, c.now())
		}
		return 0, contract.ErrChanged
	}

	stamp := c.now()
	time.Sleep(latency)
	next := c.commit(r, stamp)

	switch {
	case ctx.Err() != nil && c.fault == "every error is not applied":
		return 0, fmt.Errorf("%w: %w", store.ErrNotApplied, ctx.Err())
	case c.fault == "returns another revision":
		next++
	}
	return next, ctx.Err()
}

func (c *Cells) commit(r contract.Record, stamp int64) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.fault != "time of the first write" || c.revs[r.Key] == 0 {
		c.times[r.Key] = stamp
	}
	c.put(r)

	c.lastRev++
	if c.fault == "revisions restart after a delete" {
		c.revs[r.Key]++
	} else {
		c.revs[r.Key] = c.lastRev
	}

	keepsRev := c.fault == "keeps deleted revisions" || c.fault == "Keys lists deleted records" // the first is allowed by the contract
	if c.data[r.Key] == nil && !keepsRev {
		delete(c.revs, r.Key)
		return c.lastRev
	}
	return c.revs[r.Key]
}

func (c *Cells) unchanged(_ context.Context, key string, rev uint64) error {
	if c.fault != "Unchanged ignores pending writes" {
		c.writing <- struct{}{}
		defer func() { <-c.writing }()
	}

	if c.fault == "Unchanged always fails" || c.seemsPending(key) {
		return contract.ErrChanged
	}
	if c.rev(key) != rev && c.fault != "Unchanged never fails" {
		return contract.ErrChanged
	}
	return nil
}
